import type { SwaggerCustomOptions } from '@nestjs/swagger';

/** Swagger UI's page has no viewport, so a phone would shrink a desktop's layout. */
const ADD_VIEWPORT = `document.head.insertAdjacentHTML('beforeend', '<meta name="viewport" content="width=device-width">')`;

/** The same links as on the sale's page. Swagger UI's scripts are in `api/`, which locates the app behind any proxy. */
const ADD_LINKS = `{
  const app = new URL('..', document.querySelector('script[src]').src);
  document.body.insertAdjacentHTML('afterbegin', \`<nav class="swagger-ui" aria-label="Pages"><div class="wrapper">
    <a href="\${app}">Sale</a> <a href="\${app}locks">Locks</a> <a href="" aria-current="page">API</a>
  </div></nav>\`);
}`;

const LINKS_CSS = `
  body > nav { padding: 12px 0; }
  body > nav.swagger-ui a { margin-right: 20px; color: inherit; text-decoration: none; }
  body > nav.swagger-ui [aria-current] { font-weight: 600; text-decoration: underline 2px; text-underline-offset: 0.45em; }`;

const PHONE_CSS = `@media (width < 40rem) {
  .swagger-ui .wrapper { padding: 0 10px; }
  .swagger-ui .opblock-tag { flex-wrap: wrap; }
  .swagger-ui .opblock-tag small { order: 1; flex-basis: 100%; padding: 0; }
  .swagger-ui .opblock-tag .expand-operation { margin-left: auto; }
  .swagger-ui .opblock .opblock-summary-control { flex-direction: column; align-items: start; gap: 4px; min-width: 0; }
  .swagger-ui .opblock .opblock-summary-path-description-wrapper { flex-direction: column; align-items: start; padding: 0; }
  .swagger-ui .opblock-summary-description { text-align: left; }
  .swagger-ui .response-col_links { display: none; }
}`;

/** Makes Swagger UI one of the app's pages. */
export const swaggerPage: SwaggerCustomOptions = {
  customSiteTitle: 'Flash sale API',
  customJsStr: [ADD_VIEWPORT, ADD_LINKS],
  customCss: LINKS_CSS + PHONE_CSS,
  // Keeps the user id in the browser's storage during a visit to the sale's page. Don't keep a real token there.
  swaggerOptions: { persistAuthorization: true },
};
