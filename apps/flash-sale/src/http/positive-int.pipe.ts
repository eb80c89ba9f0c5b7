import { BadRequestException, Injectable, type ArgumentMetadata, type PipeTransform } from '@nestjs/common';

/**
 * Accepts a positive integer only in its canonical form: `7`, but not `07`, `7.0` or `7e0`.
 *
 * @param name of the value, for the error's message
 * @param remedy is added to that message
 * @throws BadRequestException
 */
export function parsePositiveInt(value: unknown, name: string, remedy?: string): number {
  // A global ValidationPipe with `transform` has made it a number already.
  const text = typeof value === 'number' ? String(value) : value;
  const number = typeof text === 'string' && /^[1-9]\d*$/.test(text) ? Number(text) : NaN;
  if (Number.isSafeInteger(number)) return number;
  throw new BadRequestException(`${name} must be a positive integer${remedy ? `. ${remedy}` : ''}`);
}

/** Responds with 400 to anything but a positive integer in its canonical form. */
@Injectable()
export class PositiveIntPipe implements PipeTransform<unknown, number> {
  transform(value: unknown, { data = 'value' }: ArgumentMetadata): number {
    return parsePositiveInt(value, data);
  }
}
