// Uploads a picture, or chooses one of the workspace's.
import { useState } from "react";
import { call, callWrite, refreshAll, useRead } from "../api";
import { useCan } from "../api/access/can";
import { Pictures } from "../api/messaging/pictures";
import { Button, ErrorBox, Notice, TextField, useWrite } from "../components";
import { slugify } from "../document/ids";
import { OperationError, fieldErrors, localRefusal } from "../format/api-error";
import { currentUserName } from "../format/me";
import { formatDecimal } from "../format/numbers";
import style from "./email.module.css";

const PICTURE_URL_SCHEME = "picture:";
const EXTENSIONS_BY_MEDIA_TYPE: Record<string, string> = {
  "image/png": "png",
  "image/jpeg": "jpg",
  "image/gif": "gif",
};
const formatMegabytes = (size: number) => `${formatDecimal(size / 2 ** 20)} MB`;

/** Uploads under a free name, because replacing a picture would change the emails that have it. */
async function uploadUnderFreeName(workspace: string, file: File) {
  const { pictures, sizeLimit } = await call(Pictures.method.list, { workspace });
  if (file.size > sizeLimit)
    throw new OperationError(
      localRefusal(
        `${file.name} is larger than ${formatMegabytes(sizeLimit)}`,
        "Scale it down. A width of 1,200 pixels is enough for email.",
      ),
    );
  const stem = slugify(file.name.replace(/\.[^.]*$/, ""), "picture");
  const extension = EXTENSIONS_BY_MEDIA_TYPE[file.type] ?? "png";
  const taken = new Set(pictures.map(({ name }) => name));
  let name = `${stem}.${extension}`;
  for (let number = 2; taken.has(name); number += 1) name = `${stem}_${number}.${extension}`;
  const data = new Uint8Array(await file.arrayBuffer());
  await callWrite(Pictures.method.put, { workspace, name, data, actor: currentUserName() }, 60_000);
  return name;
}

interface PictureChooserProps {
  workspace: string;
  url: string;
  choose: (url: string) => void;
}

export function PictureChooser({ workspace, url, choose }: PictureChooserProps) {
  const { data, error } = useRead(Pictures.method.list, { workspace }, { every: false });
  const mayWrite = useCan("journeys.publish");
  const [deleting, setDeleting] = useState<string>();
  const write = useWrite(async (act: () => Promise<string>) => {
    choose(await act());
    setDeleting(undefined);
    await refreshAll();
  });
  if (!data) return error && <ErrorBox error={error} />;
  const { pictures, sizeLimit, workspaceLimit } = data;
  const chosen = pictures.find(({ name }) => PICTURE_URL_SCHEME + name === url)?.name;
  const used = pictures.reduce((total, { size }) => total + size, 0);
  const { errors, rest } = fieldErrors(write.error, { file: "data" });
  const remove = async () => {
    await callWrite(Pictures.method.delete, { workspace, name: chosen, actor: currentUserName() });
    return "";
  };
  return (
    <>
      {mayWrite && (
        <TextField
          label="Upload a picture"
          type="file"
          accept={Object.keys(EXTENSIONS_BY_MEDIA_TYPE).join(",")}
          disabled={write.busy}
          error={errors.file}
          hint={`PNG, JPEG or GIF, up to ${formatMegabytes(sizeLimit)}. This workspace has used ${formatMegabytes(used)} of ${formatMegabytes(workspaceLimit)}.`}
          onChange={({ target }) => {
            const file = target.files?.[0];
            if (file) write.run(async () => PICTURE_URL_SCHEME + (await uploadUnderFreeName(workspace, file)));
            // The same file can then be chosen again.
            target.value = "";
          }}
        />
      )}
      {pictures.length > 0 && (
        <div className={style.pictures} role="group" aria-label="Uploaded pictures">
          {pictures
            .toSorted((a, b) => Number(b.savedAt - a.savedAt))
            .map(({ name, path }) => (
              <button
                key={name}
                type="button"
                title={name}
                aria-pressed={name === chosen}
                onClick={() => choose(PICTURE_URL_SCHEME + name)}
              >
                <img src={path} alt="" loading="lazy" />
                {name}
              </button>
            ))}
        </div>
      )}
      {chosen && chosen === deleting && (
        <Notice tone="warn">It will also disappear from emails that you have already sent.</Notice>
      )}
      {chosen && mayWrite && (
        <div className={style.buttons}>
          <Button small onClick={() => setDeleting(chosen === deleting ? undefined : chosen)}>
            {chosen === deleting ? "Keep picture" : "Delete picture…"}
          </Button>
          {chosen === deleting && (
            <Button small look="danger" disabled={write.busy} onClick={() => write.run(remove)}>
              Delete {chosen}
            </Button>
          )}
        </div>
      )}
      {rest && <ErrorBox error={rest} />}
    </>
  );
}
