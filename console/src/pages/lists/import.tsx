// Creates or updates customers from a contact list, without starting a journey.
import { useState } from "react";
import type { WorkspaceRoute } from "../../routing";
import { AsCommand, Button, Page, Panel, Quiet } from "../../components";
import { quoted } from "../../format/shell";
import { ListPurpose } from "../../api/audiences/audiences";
import style from "./lists.module.css";
import { ImportRun } from "./import-run";
import { FileField, Reading, useReading } from "./reading";

export default function ImportPage({ place }: { place: Extract<WorkspaceRoute, { page: "customer-import" }> }) {
  const reading = useReading(place.workspace, ListPurpose.IMPORT);
  const [reviewing, setReviewing] = useState(false);
  return (
    <Page title="Import customers" named="Import customers" beside="Add or update people without starting a journey">
      {/* Hidden rather than removed, so that the file input keeps its file. */}
      <div className={style.form} hidden={reviewing}>
        <Panel title="File">
          <div className={style.stack}>
            <FileField label="Contact list" reading={reading} />
            {!reading.file && (
              <Quiet>
                Upload exports from Mailchimp, HubSpot, Shopify and Customer.io as they are. For a larger file, use the
                command below.
              </Quiet>
            )}
          </div>
        </Panel>
        <Reading reading={reading} consentHint="Opt-outs are recorded, and no one is resubscribed" />
        {reading.file && (
          <div className={style.buttons}>
            <Button look="primary" disabled={!reading.isReady} onClick={() => setReviewing(true)}>
              Review
            </Button>
            <Quiet>Nothing changes until you confirm.</Quiet>
          </div>
        )}
        <AsCommand>{`sojourn customer import ${quoted(reading.upload?.name ?? "contacts.csv")}${reading.flags}`}</AsCommand>
      </div>
      {reviewing && <ImportRun file={reading.request} back={() => setReviewing(false)} />}
    </Page>
  );
}
