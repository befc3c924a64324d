import { notFound } from "next/navigation"

export const revalidate = 3600
export const generateStaticParams = () => []

export default async function Post({ params }) {
  const { slug } = await params
  if (slug === "none") notFound()
  return <p><b>{slug}</b><b>{crypto.randomUUID()}</b></p>
}
