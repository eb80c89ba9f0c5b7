# From the root of the repository: docker build -f apps/flash-sale/Dockerfile -t flash-sale .
FROM node:26-slim AS packages
WORKDIR /app
# Copy only the manifests, so that a code change doesn't reinstall the packages.
COPY package.json package-lock.json ./
COPY apps/flash-sale/package.json apps/flash-sale/

FROM packages AS build
RUN npm ci --ignore-scripts
COPY tsconfig.base.json nest-cli.json ./
COPY libs libs
COPY apps apps
RUN npm run build

FROM packages
ENV NODE_ENV=production
RUN npm ci --omit=dev --ignore-scripts && npm cache clean --force
COPY --from=build /app/dist dist
COPY --from=build /app/apps/flash-sale/dist apps/flash-sale/dist
COPY apps/flash-sale/public apps/flash-sale/public
USER node
# A published port doesn't reach the container's loopback address.
ENV HOST=0.0.0.0
EXPOSE 3000
# Node must receive the SIGTERM itself, so it runs without npm or a shell.
CMD ["node", "apps/flash-sale/dist/main.js"]
