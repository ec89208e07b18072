// The name and reason fields of a manual operation. The name is asked for once and then remembered.
import { type ReactNode, useState } from "react";
import { currentUserName, setCurrentUserName } from "../format/me";
import { TextArea, TextField } from "./field";

export interface ActorFields {
  /** Describes the required fields that are still blank. */
  needs: string[];
  reason: string;
  /** The name as currently typed. */
  name: string;
  /** Returns the name, and remembers it for next time. */
  actor: () => string;
  fields: ReactNode;
}

export function useActorFields({
  why = "Reason",
  optional = false,
}: { why?: string | false; optional?: boolean } = {}): ActorFields {
  const [known] = useState(currentUserName);
  const [name, setName] = useState(known);
  const [reason, setReason] = useState("");
  const needsReason = why !== false && !optional;
  return {
    needs: [...(name.trim() === "" ? ["your name"] : []), ...(needsReason && reason.trim() === "" ? ["a reason"] : [])],
    reason: reason.trim(),
    name: name.trim(),
    actor: () => {
      setCurrentUserName(name);
      return name.trim();
    },
    fields: (
      <>
        {known === "" && (
          <TextField
            label="Your name"
            hint="Shown next to your changes. You only need to enter it once."
            required
            data-first
            value={name}
            onChange={(event) => setName(event.target.value)}
          />
        )}
        {why !== false && (
          <TextArea
            label={optional ? `${why} (optional)` : why}
            rows={2}
            required={needsReason}
            maxLength={1000}
            data-first={known === "" ? undefined : true}
            value={reason}
            onChange={(event) => setReason(event.target.value)}
          />
        )}
      </>
    ),
  };
}
