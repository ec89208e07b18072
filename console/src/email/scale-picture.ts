// Makes a picture fit for email: no wider than is useful, light enough, and in a format that every mail client shows.

/** Twice the width of an email, for sharp screens. */
const MAX_PICTURE_WIDTH_PIXELS = 1_200;
const MAX_PICTURE_HEIGHT_PIXELS = 8_000;
/** An opaque picture that is heavier than this as a PNG is probably a photo, and becomes a JPEG. */
const MAX_OPAQUE_PNG_BYTES = 500_000;
const JPEG_QUALITY = 0.85;
const SHRINK_FACTOR = 0.8;

export interface ScaledPicture {
  data: Blob;
  /** Undefined if the browser cannot read the picture. */
  width?: number;
}

/** Uses a data URL, because the Content Security Policy refuses `blob:`. */
async function decodePicture(file: Blob): Promise<HTMLImageElement | undefined> {
  const reader = new FileReader();
  reader.readAsDataURL(file);
  await new Promise((resolve) => reader.addEventListener("loadend", resolve));
  if (typeof reader.result !== "string") return undefined;

  const image = new Image();
  image.src = reader.result;
  return image.decode().then(
    () => image,
    () => undefined,
  );
}

async function redraw(image: HTMLImageElement, width: number, isPhoto: boolean): Promise<Blob> {
  const height = Math.max(1, Math.round((width * image.naturalHeight) / image.naturalWidth));
  const canvas = new OffscreenCanvas(width, height);
  const context = canvas.getContext("2d");
  if (!context) throw new Error("this browser cannot scale pictures");
  context.imageSmoothingQuality = "high";
  context.drawImage(image, 0, 0, width, height);

  if (!isPhoto) {
    const png = await canvas.convertToBlob({ type: "image/png" });
    const pixels = context.getImageData(0, 0, width, height).data;
    const hasTransparency = pixels.some((value, index) => index % 4 === 3 && value < 255);
    if (hasTransparency || png.size <= MAX_OPAQUE_PNG_BYTES) return png;
  }
  return canvas.convertToBlob({ type: "image/jpeg", quality: JPEG_QUALITY });
}

/** A camera's metadata can hold a location, and a rotation that some mail clients ignore. Redrawing drops both. */
const hasCameraMetadata = async (file: Blob) => (await file.slice(0, 2 ** 16).text()).includes("Exif\0");

/** Skips GIFs, which may be animated, and files that are not images, which the server rejects. */
export async function scalePicture(file: Blob, maxBytes: number): Promise<ScaledPicture> {
  const image = await decodePicture(file);
  if (!image?.naturalWidth || file.type === "image/gif") return { data: file, width: image?.naturalWidth };

  const isPhoto = file.type === "image/jpeg";
  const available = file.type === "image/svg+xml" ? Infinity : image.naturalWidth;
  const atMaxHeight = Math.ceil((MAX_PICTURE_HEIGHT_PIXELS * image.naturalWidth) / image.naturalHeight);
  const width = Math.min(available, atMaxHeight, MAX_PICTURE_WIDTH_PIXELS);
  const isFit = width === available && file.size <= maxBytes && (isPhoto || file.type === "image/png");

  const shrinkToFit = async (tried: number): Promise<ScaledPicture> => {
    const data = await redraw(image, tried, isPhoto);
    return data.size <= maxBytes ? { data, width: tried } : shrinkToFit(Math.floor(tried * SHRINK_FACTOR));
  };
  return isFit && !(await hasCameraMetadata(file)) ? { data: file, width } : shrinkToFit(width);
}
