/** Renders a server message, with the parts in backticks as code. */
export const InlineCode = ({ children }: { children: string }) =>
  children.split("`").map((part, index) => (index % 2 === 1 ? <code key={`${index} ${part}`}>{part}</code> : part));
