export const revalidate = 2

export default function News() {
  return <b>{crypto.randomUUID()}</b>
}
