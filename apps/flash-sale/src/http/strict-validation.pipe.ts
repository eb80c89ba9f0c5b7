import { BadRequestException, Injectable, ValidationPipe } from '@nestjs/common';
import type { ArgumentMetadata, ValidationError } from '@nestjs/common';

/** The errors with which this pipe has refused a body's fields, unless you gave it an `exceptionFactory`. */
export const failedValidations = new WeakSet<BadRequestException>();

/** Responds with 400 to a body that doesn't match its DTO, or has other fields. */
@Injectable()
export class StrictValidationPipe extends ValidationPipe {
  constructor() {
    super({ whitelist: true, forbidNonWhitelisted: true });
  }

  override createExceptionFactory(): (errors?: ValidationError[]) => unknown {
    const create = super.createExceptionFactory();
    return (errors) => {
      const error = create(errors) as BadRequestException;
      failedValidations.add(error);
      return error;
    };
  }

  override async transform(value: unknown, metadata: ArgumentMetadata): Promise<unknown> {
    try {
      return await super.transform(value, metadata);
    } catch (error) {
      // Validation is recursive, so deep nesting overflows the stack.
      throw error instanceof RangeError ? new BadRequestException('The body is nested too deeply') : error;
    }
  }
}
