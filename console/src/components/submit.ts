/** The props that connect an input to a piece of state. */
export const bindInput = (value: string, set: (value: string) => void) => ({
  value,
  onChange: (event: { target: { value: string } }) => set(event.target.value),
});
