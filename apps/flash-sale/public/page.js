import { drawBooks, showBooks } from './books.js';
import { listenToButtons } from './buttons.js';
import { fit, spark } from './curves.js';
import { find, make, text } from './elements.js';
import { Figures } from './figures.js';
import { listen } from './live.js';
import { showNodes } from './nodes.js';
import { describeOutage } from './outage.js';
import { describeSchedule } from './schedule.js';
import { showStory } from './story.js';

const figures = new Figures();
const tiles = [...document.querySelectorAll('#tiles figure')].map((element) => {
  element.append(...make('tile').children);
  return /** @type {HTMLElement} */ (element);
});

function showTiles() {
  for (const tile of tiles) {
    const name = /** @type {'accepted' | 'turnedAway' | 'reserved' | 'waitMs'} */ (tile.dataset.figure);
    const values = figures.points.map((point) => point[name]);
    find('strong', tile).textContent = text(values.at(-1) ?? 0) + (tile.dataset.unit ?? '');
    find('small', tile).textContent = `recent peak ${text(Math.max(...values))}`;
    spark(tile, values);
  }
}

listenToButtons();
listen({
  node: (report) => figures.onReport(report),
  sale: (sale) => {
    figures.add(sale);
    document.body.classList.remove('lost');
    find('#connection').textContent = describeOutage(sale) ?? `Live from ${sale.node}`;
    document.body.dataset.buttons = String(sale.buttons);
    document.body.classList.toggle('has-password', sale.hasPassword === true);
    find('#schedule').textContent = describeSchedule(sale) ?? '';
    showBooks(sale);
    drawBooks(figures.points);
    showTiles();
    showNodes(figures.nodes, sale.node);
    fit(figures.points.length);
    showStory(sale.news);
  },
  lost: () => {
    document.body.classList.add('lost');
    find('#connection').textContent = 'No connection: trying again …';
  },
});
