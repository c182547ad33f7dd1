name: pulumi-talos-upgrade
description: Brings a Talos Linux cluster to the versions named in stacks/Pulumi.<stack>.yaml.
runtime:
  name: nodejs
  options:
    # The program is the compiled index.ts: `npm run build` makes it.
    typescript: false
main: program.js
stackConfigDir: stacks
