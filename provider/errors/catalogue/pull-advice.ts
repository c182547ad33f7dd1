/** For pods whose only problem is their image. A downgrade or an eviction would only make more pods pull. */
export const pullAdvice =
  "The pods cannot pull their images. Check the image names and the access to the registry, or wait until its rate limit ends.";
