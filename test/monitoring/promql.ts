import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parser } from '@prometheus-io/lezer-promql';
import { parse } from 'yaml';

export const ALERTS = fileURLToPath(new URL('../../docs/production/alerts.yml', import.meta.url));
const DASHBOARD = new URL('../../docs/production/grafana-dashboard.json', import.meta.url);

/** A query, and the alert or the panel that has it. */
export interface Query {
  readonly title: string;
  readonly expr: string;
}

/** What Grafana puts in place of its variables. */
const VARIABLES: Record<string, string> = { $__rate_interval: '1m', $client: '.*', $template: '.*' };

export function dashboardQueries(): Query[] {
  const { panels } = JSON.parse(readFileSync(DASHBOARD, 'utf8')) as {
    panels: { title: string; targets?: { expr: string }[] }[];
  };
  return panels.flatMap(({ title, targets = [] }) =>
    targets.map(({ expr }) => ({ title, expr: expr.replace(/\$\w+/gu, (name) => VARIABLES[name] ?? name) })),
  );
}

export function alertQueries(): Query[] {
  const { groups } = parse(readFileSync(ALERTS, 'utf8')) as {
    groups: { rules: { alert: string; expr: string }[] }[];
  };
  return groups.flatMap(({ rules }) => rules.map(({ alert, expr }) => ({ title: alert, expr })));
}

/** The parts of a query that have this type in the grammar of PromQL. */
export function partsOf(expr: string, type: 'VectorSelector' | 'LabelName' | '⚠'): string[] {
  const parts: string[] = [];
  parser.parse(expr).iterate({
    enter: ({ name, from, to }) => void (name === type && parts.push(expr.slice(from, to))),
  });
  return parts;
}

/** Whether a selector can mean a metric of that name. */
export function selects(selector: string, name: string): boolean {
  const [, pattern] = /__name__=~"([^"]*)"/u.exec(selector) ?? [];
  return pattern === undefined ? /^\w*/u.exec(selector)?.[0] === name : new RegExp(`^(?:${pattern})$`, 'u').test(name);
}

interface Series {
  readonly name: string;
  readonly labels: readonly string[];
}

/** The series in an exporter's response, with the names of their labels once Prometheus has read them. */
export function seriesOf(exposition: string): Series[] {
  return [...exposition.matchAll(/^(?<name>\w+)\{(?<labels>.*)\} \S+$/gmu)].map(({ groups }) => {
    const labels = [...(groups?.['labels'] ?? '').matchAll(/(?<label>\w+)="/gu)].map((found) => found[1] ?? '');
    return { name: groups?.['name'] ?? '', labels: ['__name__', 'instance', ...labels] };
  });
}
