// The condition row that tests what a customer did with an email.
import { type HistoryCondition, asksAboutIgnoring, emailVerbs } from "../../document/condition";
import { Select, controlClass } from "./controls";
import { withUsualCall } from "./offers";
import { WhenInput } from "./period-input";
import style from "./rows.module.css";
import type { RowEditorProps } from "./vocabulary";

const verbOptions = [...emailVerbs].flatMap(([signal, [did = "", didNot = ""]]) => [
  [signal, did] as const,
  [`!${signal}`, didNot] as const,
]);

/** The option for a saved `!happened(email.clicked)`, which also matches those who were never sent an email. */
const UNSENT_OPTION = "unsent";

export function EmailFields({ item, known, change }: RowEditorProps<HistoryCondition>) {
  const { isAudience, emails = [], LinkSelect } = known;
  const update = (parts: Partial<HistoryCondition>, join?: boolean) =>
    change({ ...item, ...parts, source: undefined }, join);
  const choose = (parts: Partial<HistoryCondition>) => change(withUsualCall({ ...item, ...parts }, known));
  const chooseEmail = (email: string) =>
    isAudience ? update({ email, link: undefined }) : choose({ email, link: undefined, within: "" });

  const isStrict = ({ call, onlyTracked }: HistoryCondition) => call === "ignored" || onlyTracked === true;
  const includesUnsent = asksAboutIgnoring(item) && !isStrict(item) && isStrict(withUsualCall(item, known));
  const unsentOption = [UNSENT_OPTION, `${emailVerbs.get(item.signal)?.[1]}, or was not sent`] as const;
  return (
    <>
      <Select
        aria-label="Email activity"
        className={`${controlClass} ${style.verb}`}
        value={includesUnsent ? UNSENT_OPTION : `${item.happened ? "" : "!"}${item.signal}`}
        options={includesUnsent ? [unsentOption, ...verbOptions] : verbOptions}
        choose={(next) => choose({ signal: next.replace("!", ""), happened: !next.startsWith("!") })}
      />
      <Select
        aria-label="Email"
        className={`${controlClass} ${style.lead}`}
        value={item.email ?? ""}
        options={[["", "any email"], ...emails]}
        choose={chooseEmail}
      />
      {!isAudience && item.email ? (
        <span className={style.word}>since they entered this journey</span>
      ) : (
        <WhenInput text={item.within} commit={(within, join) => update({ within }, join)} />
      )}
      {item.signal === "email.clicked" && LinkSelect && (
        <div className={`${style.line} ${style.whole}`}>
          <span className={style.word}>on</span>
          <LinkSelect email={item.email ?? ""} value={item.link ?? ""} choose={(link) => update({ link })} />
        </div>
      )}
      {isStrict(item) && <p className={style.note}>Only those who were sent a tracked email count.</p>}
      {known.isUpgraded && !isAudience && item.email && asksAboutIgnoring({ ...item, happened: false }) && (
        <p className={style.note}>If the email was skipped or could not be tracked, they take neither path.</p>
      )}
    </>
  );
}
