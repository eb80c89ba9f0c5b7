import { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { describe, expect, jest, test } from '@jest/globals';
import { onResponseEnd } from './http-response.js';

const usedSocket = () => Object.defineProperty(new Socket(), 'bytesRead', { value: 1 });

/** A response that waits behind another one, unless it's given a socket. */
function responseWith(state: object = {}, connection = usedSocket()): ServerResponse {
  return Object.defineProperties(
    new ServerResponse(new IncomingMessage(connection)),
    Object.getOwnPropertyDescriptors(state),
  );
}

describe('onResponseEnd', () => {
  test.each([
    ['a socket', { socket: new Socket() }, ['finish'], []],
    ['a socket', { socket: new Socket() }, ['close'], [false]],
    ['an imitation of a socket', { socket: {} }, ['finish', 'close'], [true]],
    ['all data sent', { writableEnded: true }, ['close'], [true]],
    ['data left to send', { writableEnded: true, writableLength: 1 }, [], []],
    ['data left to send', { writableEnded: true, writableLength: 1 }, ['close'], [true]],
    ['data that no socket will send', { socket: {}, writableEnded: true, writableLength: 1 }, [], [true]],
    ['a closed connection', { destroyed: true }, [], [false]],
  ])('reports the end of a response with %s at most once (%#)', (_, state, events, expected) => {
    const [response, onEnd] = [responseWith(state), jest.fn()];
    onResponseEnd(response, onEnd);
    for (const event of events) response.emit(event);
    expect(onEnd.mock.calls.flat()).toEqual(expected);
  });

  test.each([{}, { socket: {} }])('leaves no listener once it is stopped: %j', (state) => {
    const response = responseWith(state);
    onResponseEnd(response, jest.fn())();
    expect([response.eventNames(), response.req.socket.listenerCount('close')]).toEqual([[], 0]);
  });

  test('ignores the dummy socket of a hand-made request', () => {
    const [dummy, onEnd] = [new Socket(), jest.fn()];
    onResponseEnd(responseWith({}, dummy), onEnd);
    dummy.emit('close');
    expect(onEnd).not.toHaveBeenCalled();
  });

  test.each([
    [10, 11],
    [0, 0],
  ])('leaves the app all of the %i listeners that Node allows without a warning', (limit, raised) => {
    const response = responseWith().setMaxListeners(limit);
    onResponseEnd(response, jest.fn());
    expect(response.getMaxListeners()).toBe(raised);
  });

  test('lets any number of pipelined responses wait without a warning from Node', () => {
    const [connection, onEnd] = [usedSocket(), jest.fn()];
    for (let count = 0; count < 20; count++) onResponseEnd(responseWith({}, connection), onEnd);
    connection.emit('close');
    expect([onEnd.mock.calls.length, connection.getMaxListeners()]).toEqual([20, 0]);
  });
});
