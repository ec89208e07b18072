// The parts of setting up one-time codes that the login page and the account's settings share.
import type { ComponentProps } from "react";
import { announce, Button, buttonClass, CopyableCommand, TextField } from ".";
import style from "./one-time-codes.module.css";

/** The light modules that a QR code needs around it. */
const QR_QUIET_ZONE = 4;

function QrCode({ rows }: { rows: string[] }) {
  const size = rows.length + 2 * QR_QUIET_ZONE;
  const bars = rows.flatMap((row, y) =>
    [...row.matchAll(/1+/g)].map(
      ({ index, 0: { length } }) => `M${index + QR_QUIET_ZONE} ${y + QR_QUIET_ZONE}h${length}v1h-${length}z`,
    ),
  );
  // Scanners need dark on light, whatever the theme.
  return (
    <svg className={style.qr} viewBox={`0 0 ${size} ${size}`} shapeRendering="crispEdges">
      <title>QR code of the setup key</title>
      <rect width={size} height={size} fill="white" />
      <path d={bars.join("")} fill="black" />
    </svg>
  );
}

export function NewAuthenticatorKey({ generated }: { generated: { key: string; qrRows: string[] } }) {
  return (
    <>
      <p>Scan this with an authenticator app, or enter the key below it. Then enter the code that the app shows.</p>
      <QrCode rows={generated.qrRows} />
      <div className={style.key}>
        <CopyableCommand what="the key">{generated.key}</CopyableCommand>
      </div>
    </>
  );
}

export function CodeField(props: Partial<ComponentProps<typeof TextField>>) {
  return <TextField label="One-time code" autoComplete="one-time-code" code required {...props} />;
}

export function RecoveryCodes({ codes }: { codes: string[] }) {
  const text = `${codes.join("\n")}\n`;
  return (
    <>
      <p>
        If you lose your device, each of these codes works once instead of a one-time code. Keep them somewhere safe,
        because they won’t be shown again.
      </p>
      <ul className={style.recovery} aria-label="Recovery codes">
        {codes.map((code) => (
          <li key={code}>
            <code>{code}</code>
          </li>
        ))}
      </ul>
      <div className={style.actions}>
        <Button onClick={() => void navigator.clipboard.writeText(text).then(() => announce("Copied"))}>Copy</Button>
        <a
          className={buttonClass()}
          download="sojourn-recovery-codes.txt"
          href={`data:text/plain,${encodeURIComponent(text)}`}
        >
          Download
        </a>
      </div>
    </>
  );
}
