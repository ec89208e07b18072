import { useMutation } from "@tanstack/react-query";
import { type FormEvent, useRef } from "react";
import { type ApiError, OperationError } from "../format/api-error";

export interface WriteState<Input, Output> {
  /** Starts the write, unless one is in progress. */
  run: (input: Input) => void;
  /** `run` as a form's `onSubmit` or a button's `onClick`, for a write without an input. */
  submit: (event?: FormEvent) => void;
  busy: boolean;
  done: boolean;
  data: Output | undefined;
  /** The input of the latest run. */
  input: Input | undefined;
  error: ApiError | undefined;
  /** Forgets the latest result. A write in progress is not affected. */
  reset: () => void;
}

/**
 * Tracks a change or an export that the user started. `act` rejects with `OperationError`. Any other exception is a bug
 * and is reported as one, unless `describe` is given to turn it into an `ApiError`.
 */
export function useWrite<Input = void, Output = unknown>(
  act: (input: Input) => Promise<Output>,
  describe?: (thrown: unknown) => ApiError,
): WriteState<Input, Output> {
  // The mutation's state reaches React a tick late, which is long enough for a second click.
  const running = useRef(false);
  const mutation = useMutation({
    mutationFn: act,
    // By default a write is queued while the browser is offline, and would surprise the user later.
    networkMode: "always",
    // Inputs and results can hold passwords and tokens, so they are dropped with the component.
    gcTime: 0,
    onError: (thrown) => {
      if (!(thrown instanceof OperationError) && !describe) reportError(thrown);
    },
    onSettled: () => {
      running.current = false;
    },
  });
  const run = (input: Input) => {
    if (running.current) return;
    running.current = true;
    mutation.mutate(input);
  };
  const thrown = mutation.error;
  return {
    run,
    submit: (event) => {
      event?.preventDefault();
      run(undefined as Input);
    },
    busy: mutation.isPending,
    done: mutation.isSuccess,
    data: mutation.data,
    input: mutation.variables,
    error: thrown instanceof OperationError ? thrown.apiError : thrown ? describe?.(thrown) : undefined,
    reset: () => {
      if (!running.current) mutation.reset();
    },
  };
}
