// Steps that many stories take.
import { expect, type Locator, type Page } from "@playwright/test";
import type { Cluster } from "./cluster";

/** Text that would run a script or break a shell command if it were not treated as text. */
export const HOSTILE = `<img src=x onerror=alert(1)>'"$(exit 1)`;

export const button = (within: Page | Locator, name: string) => within.getByRole("button", { name, exact: true });
export const row = (page: Page, text: string | RegExp) => page.getByRole("row").filter({ hasText: text });
export const card = (page: Page, title: string | RegExp) =>
  page.locator("section").filter({ has: page.getByRole("heading", { name: title, exact: true }) });

/** Opens a dialog and fills in its fields. `true` toggles a checkbox. */
export async function fill(opener: Locator, fields: Record<string, string | true> = {}): Promise<Locator> {
  await opener.click();
  const dialog = opener.page().getByRole("dialog");
  for (const [label, value] of Object.entries(fields)) {
    const field = dialog.getByLabel(label, { exact: true });
    if (value === true) await field.click();
    else if (await field.evaluate((element) => element.tagName === "SELECT")) await field.selectOption(value);
    else await field.fill(value);
  }
  return dialog;
}

export type Change = (opener: Locator, fields?: Record<string, string | true>) => Promise<void>;

/** Makes a change with the button of its dialog. */
export const byButton: Change = async (opener, fields) => {
  const dialog = await fill(opener, fields);
  await button(dialog, "Apply").click();
  await expect(dialog).toBeHidden();
  await button(opener.page(), "Close").click();
};

/** Makes a change by running the command line that its dialog shows. */
export const byCommand =
  (cluster: Cluster): Change =>
  async (opener, fields) => {
    const dialog = await fill(opener, fields);
    await cluster.shell(await dialog.getByLabel("Command line").inputValue());
    await opener.page().reload();
  };
