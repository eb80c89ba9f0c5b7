import { Injectable, type CallHandler, type ExecutionContext, type NestInterceptor } from '@nestjs/common';
import type { FastifyRequest } from 'fastify';
import { map, type Observable } from 'rxjs';
import { PositiveIntPipe } from '../http/positive-int.pipe.js';
import { OrdersController } from '../orders/orders.controller.js';
import { SeckillController } from '../seckill/seckill.controller.js';
import { SaleSettings } from './sale-settings.js';

type Body = Record<string, unknown>;

const CONTROLLERS = new Set<unknown>([OrdersController, SeckillController]);

/**
 * If orders are numbered, the first release's routes accept and return order ids as numbers. Inside the app, ids are
 * strings.
 */
@Injectable()
export class OrderNumbersInterceptor implements NestInterceptor<Body, Body> {
  constructor(private readonly settings: SaleSettings) {}

  intercept(context: ExecutionContext, next: CallHandler<Body>): Observable<Body> {
    if (!this.settings.hasNumberedOrders || !CONTROLLERS.has(context.getClass())) return next.handle();
    const { id } = context.switchToHttp().getRequest<FastifyRequest<{ Params: { id?: string } }>>().params;
    // UUIDs and the ids of queued orders contain a hyphen.
    if (id !== undefined && !/\w-/.test(id)) new PositiveIntPipe().transform(id, { type: 'param', data: 'id' });
    return next.handle().pipe(map(withNumericId));
  }
}

function withNumericId(body: Body): Body {
  const field = 'orderId' in body ? 'orderId' : 'id';
  return /^\d+$/.test(String(body[field])) ? { ...body, [field]: Number(body[field]) } : body;
}
