// Uploads a picture, or chooses one of the workspace's.
import { useState } from "react";
import { callWrite, refreshAll, useRead } from "../api";
import { useCan } from "../api/access/can";
import { Pictures } from "../api/messaging/pictures";
import { Button, ErrorBox, Notice, TextField, useWrite } from "../components";
import { fieldErrors } from "../format/api-error";
import { currentUserName } from "../format/me";
import style from "./email.module.css";
import { ACCEPTED_PICTURE_TYPES, formatMegabytes, PICTURE_URL_SCHEME, uploadPicture } from "./upload-picture";

interface PictureChooserProps {
  workspace: string;
  url: string;
  /** `width` is the picture's own, in pixels. */
  choose: (url: string, width?: number) => void;
}

export function PictureChooser({ workspace, url, choose }: PictureChooserProps) {
  const { data, error } = useRead(Pictures.method.list, { workspace }, { every: false });
  const mayWrite = useCan("journeys.publish");
  const [deleting, setDeleting] = useState<string>();
  const write = useWrite(async (act: () => Promise<{ url: string; width?: number }>) => {
    const result = await act();
    choose(result.url, result.width);
    setDeleting(undefined);
    await refreshAll();
  });
  if (!data) return error && <ErrorBox error={error} />;
  const { pictures, illustrations, workspaceLimit } = data;
  const offered = [...pictures.toSorted((a, b) => Number(b.savedAt - a.savedAt)), ...illustrations];
  const chosen = pictures.find(({ name }) => PICTURE_URL_SCHEME + name === url)?.name;
  const used = pictures.reduce((total, { size }) => total + size, 0);
  const { errors, rest } = fieldErrors(write.error, { file: "data" });
  const remove = async () => {
    await callWrite(Pictures.method.delete, { workspace, name: chosen, actor: currentUserName() });
    return { url: "" };
  };
  return (
    <>
      {mayWrite && (
        <TextField
          label="Upload a picture"
          type="file"
          accept={ACCEPTED_PICTURE_TYPES}
          disabled={write.busy}
          error={errors.file}
          hint={`Large photos are scaled down. This workspace has used ${formatMegabytes(used)} of ${formatMegabytes(workspaceLimit)}.`}
          onChange={({ target }) => {
            const file = target.files?.[0];
            if (file) write.run(() => uploadPicture(workspace, file));
            // The same file can then be chosen again.
            target.value = "";
          }}
        />
      )}
      {offered.length > 0 && (
        <div className={style.pictures} role="group" aria-label="Pictures">
          {offered.map(({ name, path }) => (
            <button
              key={path}
              type="button"
              title={name}
              aria-pressed={PICTURE_URL_SCHEME + name === url}
              onClick={({ currentTarget }) =>
                choose(PICTURE_URL_SCHEME + name, currentTarget.querySelector("img")?.naturalWidth || undefined)
              }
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
