// Runs before each file of unit tests. They share their modules, so one file's settings would otherwise reach the next.
import { setLoginName } from "../../src/format/me";
import { setNumberLocale } from "../../src/format/numbers";
import { setClockSettings } from "../../src/format/times";

setClockSettings({});
setNumberLocale(undefined);
setLoginName(undefined);
