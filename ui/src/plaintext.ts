/** Replaces the form library's renderer of Markdown (see vite.config.js), so that no text of a provider becomes a link or an image. */
export const Markdown = ({ children }: { children: string }) => children
