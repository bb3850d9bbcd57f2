/** Reports each step of the check as it passes. The first failure ends the check. */

export const step = async (title: string, body: () => Promise<unknown>): Promise<void> => {
  await body().catch((cause) => Promise.reject(new Error(`FAILED  ${title}`, { cause })))
  console.log(`ok  ${(performance.now() / 1000).toFixed(0).padStart(3)} s  ${title}`)
}
