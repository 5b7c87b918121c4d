import t from 'tap'
import { startBrowser } from './support/browser.js'
import { follow, runStories, untilInView } from './support/site.js'

runStories(t, await startBrowser(t), {
  'a click on one of many files shows its text, and the list has a search': async (t, site) => {
    for (let at = 10; at < 70; at++) site.write(`web-${at}.json`, { service: { name: `web-${at}` } })
    const page = await site.open(t, '#/files')
    await page.getByRole('link', { name: 'web-69.json' }).click()
    await page.locator('.lines').getByText('"web-69"').waitFor()
    await untilInView(page, '.lines')
    await site.inspect(t, page, 'many-files')
    await page.getByRole('searchbox').fill('web-3')
    await page.getByRole('link', { name: 'web-69.json' }).waitFor({ state: 'detached' })
    await page.getByRole('link', { name: 'web-33.json' }).click()
    await page.locator('.lines').getByText('"web-33"').waitFor()
    t.equal(await page.locator('.files a').count(), 10)
  },

  'a link to a file that was not read opens no other file': async (t, site) => {
    const page = await site.open(t, '#/files?file=conf/web.yml&line=1')
    await page.getByText('This agent has not read conf/web.yml').waitFor()
    t.equal(await page.locator('.lines').count(), 0)
    await site.inspect(t, page, 'file-not-read')
  },

  'the plan says that the configuration matches the files only while they are valid': async (t, site) => {
    const page = await site.open(t, '#/files/plan')
    const matches = page.getByText('The running configuration matches the files')
    await matches.waitFor()
    site.write('broken.json', '{ "service": }')
    await page.getByText('Some files are invalid').waitFor()
    t.equal(await matches.count(), 0)
    await site.inspect(t, page, 'plan-invalid')
    await page.getByRole('link', { name: 'conf/broken.json:1' }).click()
    await page.locator('.lines mark').waitFor()
    site.write('broken.json', {})
    await follow(page, '#/files/plan')
    await matches.waitFor()
  },
})
