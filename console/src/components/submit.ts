import { type FormEvent, useState } from "react";
import { type ApiError, Failed } from "../words/api-error";

/** The state of a form outside a dialog. `act` rejects with `Failed`. */
export function useSubmit(act: () => Promise<unknown>) {
  const [state, setState] = useState<{ busy?: boolean; done?: boolean; error?: ApiError }>({});
  const run = async () => {
    setState({ busy: true });
    try {
      await act();
      setState({ done: true });
    } catch (thrown) {
      setState(thrown instanceof Failed ? { error: thrown.apiError } : {});
      if (!(thrown instanceof Failed)) throw thrown;
    }
  };
  const submit = (event?: FormEvent) => {
    event?.preventDefault();
    if (!state.busy) void run();
  };
  return { ...state, submit };
}

/** The props that connect an input to a piece of state. */
export const bind = (value: string, set: (value: string) => void) => ({
  value,
  onChange: (event: { target: { value: string } }) => set(event.target.value),
});
