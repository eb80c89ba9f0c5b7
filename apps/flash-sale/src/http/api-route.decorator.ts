import { applyDecorators } from '@nestjs/common';
import { ApiOperation, ApiResponse } from '@nestjs/swagger';

/** Describes a route: one line on what it does, and what each status of a refusal means. */
export const ApiRoute = (summary: string, refusals: Record<number, string> = {}): MethodDecorator =>
  applyDecorators(
    ApiOperation({ summary }),
    ...Object.entries(refusals).map(([status, description]) => ApiResponse({ status: Number(status), description })),
  );
