# shellcheck shell=bash disable=SC2154
# The steps of building a disk with Debian 13 that resembles Raspberry Pi OS Lite. The caller sets
# `folder`, which gets the disks, their kernel, and a key for ssh. The user is `owner`, with the
# password `raspberry`. This needs root and Debian's mirror.

root=$folder/root

# Runs a script from standard input on the disk, without a network.
inside() { unshare --mount --net chroot "$root" sh -e; }

# make_disk NAME: the file gets its name only when it is complete.
make_disk() {
  mke2fs -q -F -t ext4 -E lazy_itable_init=0,lazy_journal_init=0 -d "$root" "$folder/partial.img" 3G
  mv "$folder/partial.img" "$folder/$1.img"
}

# install_debian PACKAGES: fills `root`. The list has commas, and has to name a kernel.
install_debian() {
  mkdir -p "$folder"
  rm -rf --one-file-system "$root" "$folder/id"
  ssh-keygen -q -t ed25519 -N '' -C test -f "$folder/id"

  # The initrd has few modules, because an emulated processor unpacks it at each boot.
  mkdir -p "$root/etc/initramfs-tools/conf.d" "$root/usr/share/initramfs-tools/modules.d"
  printf 'MODULES=list\nCOMPRESSLEVEL=1\n' >"$root/etc/initramfs-tools/conf.d/small"
  printf 'virtio_pci\nvirtio_blk\next4\n' >"$root/usr/share/initramfs-tools/modules.d/disk"
  echo '/dev/vda / ext4 defaults,noatime 0 1' >"$root/etc/fstab"
  unshare --mount mmdebstrap --mode=root --variant=minbase --skip=check/empty \
    --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/man/*' --dpkgopt='path-exclude=/usr/share/locale/*' \
    --include="$1" --include=initramfs-tools,zstd,e2fsprogs,kmod,udev,systemd,systemd-sysv,dbus,libpam-systemd \
    --include=openssh-server,sudo,iproute2,procps,nodejs trixie "$root"
  cp "$root"/boot/vmlinuz-* "$folder/kernel"
  cp "$root"/boot/initrd.img-* "$folder/initrd"

  inside <<EOF
for group in gpio i2c spi; do groupadd --system \$group; done
useradd --create-home --shell /bin/bash --groups sudo,adm,dialout,video,gpio,i2c,spi owner
echo owner:raspberry | chpasswd
echo 'owner ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/no-password
for home in /root /home/owner; do
  mkdir -p \$home/.ssh
  echo '$(cat "$folder/id.pub")' >\$home/.ssh/authorized_keys
done
chown -R owner: /home/owner

# Each machine gets its name from the kernel's command line, and its id at the first boot.
rm -f /etc/hostname /etc/resolv.conf
: >/etc/machine-id
printf '127.0.0.1 localhost\n127.0.1.1 pi-1 pi-2 pi-3\n' >/etc/hosts
printf '[Match]\nName=eth0\n[Network]\nDHCP=ipv4\n' >/etc/systemd/network/eth0.network
systemctl --quiet enable systemd-networkd
# These only cost time.
systemctl --quiet mask apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer e2scrub_all.timer e2scrub_reap fstrim.timer \
  getty@tty1 getty-static serial-getty@ttyS0 ldconfig systemd-firstboot user@
EOF
}
