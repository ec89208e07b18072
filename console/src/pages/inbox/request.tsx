// A request to an endpoint or a worker that a sandbox captured.
import { humaniseId } from "../../format/states";
import type { InboxMessage } from "../../api/messaging/templates";
import style from "./inbox.module.css";

type CapturedRequest = NonNullable<InboxMessage["request"]>;

/** "Webhook: POST /contacts". */
export const requestTitle = ({ kind, method, path }: CapturedRequest) =>
  path === "" ? humaniseId(kind) : `${humaniseId(kind)}: ${method} ${path}`;

export const RequestView = ({ request }: { request: CapturedRequest }) => (
  <div className={style.request}>
    <h3>{requestTitle(request)}</h3>
    <p>
      Captured instead of being sent to <code>{request.to}</code>.
    </p>
    {request.body !== "" && <pre>{request.body}</pre>}
  </div>
);
