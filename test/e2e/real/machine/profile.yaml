arch: amd64
platform: metal
secureboot: false
version: VERSION
customization:
  extraKernelArgs:
    [
      console=ttyS0,
      net.ifnames=0,
      talos.dashboard.disabled=1,
      mitigations=off,
      nopti,
      nokaslr,
      nowatchdog,
      transparent_hugepage=never,
      -selinux,
      -module.sig_enforce,
      "ip=10.5.0.20::10.5.0.1:255.255.255.0:machine:eth0:off",
    ]
input:
  kernel: { path: /usr/install/amd64/vmlinuz }
  initramfs: { path: /usr/install/amd64/initramfs.xz }
  sdStub: { path: /usr/install/amd64/systemd-stub.efi }
  sdBoot: { path: /usr/install/amd64/systemd-boot.efi }
output:
  kind: KIND
  imageOptions: { diskSize: 6442450944, diskFormat: raw, bootloader: grub }
  outFormat: raw
