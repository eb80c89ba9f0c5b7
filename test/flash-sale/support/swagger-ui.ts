import type { Page } from 'playwright-core';

export async function authorize(page: Page, userId: number): Promise<void> {
  await page.getByRole('button', { name: 'Authorize', exact: true }).click();
  await page.locator('.modal-ux input').fill(String(userId));
  await page.locator('.modal-ux button.authorize').click();
  await page.locator('.modal-ux button.btn-done').click();
}

/** Sends a route's prefilled request, and returns the status. */
export async function execute(page: Page, operationId: string): Promise<string> {
  const route = page.locator(`.opblock[id$="-${operationId}"]`);
  await route.locator('.opblock-summary-control').click();
  await route.getByRole('button', { name: 'Try it out' }).click();
  await route.getByRole('button', { name: 'Execute' }).click();
  return route.locator('.live-responses-table tbody .response-col_status').innerText();
}
