// Runs a server on a slow disk: slow-disk CONTROL_FILE syncs|all|record PROGRAM [ARGUMENT...] --data-dir=DIRECTORY
//
// A seccomp filter suspends the program's file system calls, and a supervisor process resumes them after a delay if
// the file is in DIRECTORY, an absolute path without symbolic links. Unlike LD_PRELOAD, this also works for Go programs.
// As with a real disk, only a fatal signal interrupts a delayed call. The program keeps this process's ID.
// Memory-mapped files are not affected.
//
// With `all`, the filter also suspends reads and writes. Sockets use the same calls, so each of their reads and writes
// costs two context switches. Requires Linux 5.19.
//
// With `record`, the supervisor saves what each sync makes durable, for PowerLoss.ts. It writes next to CONTROL_FILE:
//
//   INODE.synced  the bytes of a file at its last sync, or a line "INODE NAME" for each entry of a directory
//   INODE.link    a hard link to the file, which preserves it after its deletion and prevents the reuse of its inode
//   interrupted   the path of the first sync that the power loss has interrupted
#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define LENGTH(array) (sizeof(array) / sizeof(*(array)))

enum kind { SYNC, WRITE, READ, KINDS };

// The contents of CONTROL_FILE, which SlowDisk.ts shares. A changed delay also applies to the calls that are waiting.
struct control {
  uint32_t delay_millis[KINDS];
  uint32_t is_full;
  uint32_t delayed_calls[KINDS];
  // Counts down to 1, after which no sync completes. 0 means that the power stays on.
  uint32_t syncs_until_loss;
  // A sync of a path that contains this text succeeds without making anything durable.
  char skipped[32];
};

// The first argument of each of these calls is a file descriptor.
static const struct {
  int number;
  enum kind kind;
} calls[] = {
  {SYS_fsync, SYNC},     {SYS_fdatasync, SYNC}, {SYS_write, WRITE},     {SYS_writev, WRITE},    {SYS_pwrite64, WRITE},
  {SYS_pwritev, WRITE},  {SYS_pwritev2, WRITE}, {SYS_ftruncate, WRITE}, {SYS_fallocate, WRITE}, {SYS_read, READ},
  {SYS_readv, READ},     {SYS_pread64, READ},   {SYS_preadv, READ},     {SYS_preadv2, READ},
};

// A thread has at most one suspended call.
static struct {
  uint64_t id;
  enum kind kind;
  uint64_t since_millis;
} waiting[1024];
static size_t waiting_count;

static volatile struct control *control;
static const char *directory;
static int listener;
static bool records;

static _Noreturn void fail(const char *what) {
  perror(what);
  exit(126);
}

static uint64_t now_millis(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static int install_filter(bool syncs_only) {
  struct sock_filter filter[2 * LENGTH(calls) + 2];
  unsigned short length = 0;
  filter[length++] = (struct sock_filter)BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr));
  for (size_t at = 0; at < LENGTH(calls); at++) {
    if (syncs_only && calls[at].kind != SYNC) continue;
    filter[length++] = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, calls[at].number, 0, 1);
    filter[length++] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF);
  }
  filter[length++] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW);
  struct sock_fprog program = {length, filter};
  if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0) return -1;
  unsigned flags = SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV;
  return (int)syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &program);
}

static enum kind kind_of(const struct seccomp_notif *call) {
  size_t at = 0;
  while (calls[at].number != call->data.nr) at++;
  return calls[at].kind;
}

// The file of a suspended call.
struct file {
  char link[64];
  char path[PATH_MAX];
};

// Includes the directory itself, which is synced after a rename.
static bool is_in_directory(const struct seccomp_notif *call, struct file *file) {
  snprintf(file->link, sizeof file->link, "/proc/%u/fd/%d", call->pid, (int)call->data.args[0]);
  ssize_t end = readlink(file->link, file->path, sizeof file->path - 1);
  if (end < 0) return false;
  file->path[end] = '\0';
  size_t length = strlen(directory);
  return strncmp(file->path, directory, length) == 0 && (file->path[length] == '/' || file->path[length] == '\0');
}

// The result is valid until the next call.
static const char *record_name(const struct stat *status, const char *extension) {
  static char name[64];
  snprintf(name, sizeof name, "%ju.%s", (uintmax_t)status->st_ino, extension);
  return name;
}

// Links the file under its inode, which `status` receives. Returns false if the file has been deleted meanwhile.
static bool preserve(int parent, const char *name, struct stat *status) {
  int file = openat(parent, name, O_PATH);
  if (file < 0) return false;
  if (fstat(file, status) < 0) fail(name);
  char link[64];
  snprintf(link, sizeof link, "/proc/self/fd/%d", file);
  bool exists = S_ISDIR(status->st_mode) ||
                linkat(AT_FDCWD, link, AT_FDCWD, record_name(status, "link"), AT_SYMLINK_FOLLOW) == 0 || errno == EEXIST;
  if (!exists && errno != ENOENT) fail(name);
  close(file);
  return exists;
}

static void list_entries(int from, int to) {
  DIR *entries = fdopendir(dup(from));
  if (entries == NULL) fail("fdopendir");
  for (struct dirent *entry; (entry = readdir(entries)) != NULL;) {
    struct stat status;
    if (entry->d_name[0] == '.' || !preserve(from, entry->d_name, &status)) continue;
    dprintf(to, "%ju %s\n", (uintmax_t)status.st_ino, entry->d_name);
  }
  closedir(entries);
}

// The record is replaced atomically, because the supervisor is killed together with the program.
static void record(const struct file *file) {
  struct stat status;
  if (!preserve(AT_FDCWD, file->link, &status)) return;
  int from = open(file->link, O_RDONLY), to = creat("part", 0600);
  if (from < 0 || to < 0) fail(file->path);
  if (S_ISDIR(status.st_mode)) list_entries(from, to);
  else if (sendfile(to, from, NULL, INT_MAX) < 0) fail(file->path);
  close(from);
  close(to);
  if (rename("part", record_name(&status, "synced")) < 0) fail("rename");
}

// Returns false if the power loss interrupts the sync.
static bool sync_completes(const struct file *file) {
  if (control->syncs_until_loss == 1) {
    if (symlink(file->path, "interrupted") < 0 && errno != EEXIST) fail("symlink");
    return false;
  }
  if (control->syncs_until_loss > 1) control->syncs_until_loss--;
  if (control->skipped[0] == '\0' || strstr(file->path, (const char *)control->skipped) == NULL) record(file);
  return true;
}

// An error means that the thread has been killed.
static void resume(uint64_t id) {
  struct seccomp_notif_resp response = {.id = id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
  ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
}

static void receive_call(void) {
  struct seccomp_notif call = {0};
  if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) < 0) return;
  enum kind kind = kind_of(&call);
  struct file file;
  if (records && is_in_directory(&call, &file) && !sync_completes(&file)) return;
  if (kind == WRITE && control->is_full && is_in_directory(&call, &file)) {
    ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &(struct seccomp_notif_resp){.id = call.id, .error = -ENOSPC});
    return;
  }
  if (control->delay_millis[kind] == 0 || !is_in_directory(&call, &file)) {
    resume(call.id);
    return;
  }
  if (waiting_count == LENGTH(waiting)) abort();
  waiting[waiting_count].id = call.id;
  waiting[waiting_count].kind = kind;
  waiting[waiting_count++].since_millis = now_millis();
  control->delayed_calls[kind]++;
}

static void resume_due_calls(void) {
  for (size_t at = waiting_count; at-- > 0;) {
    if (now_millis() - waiting[at].since_millis < control->delay_millis[waiting[at].kind]) continue;
    resume(waiting[at].id);
    waiting[at] = waiting[--waiting_count];
  }
}

// The supervisor inherits the filter, so it must not make any of the filtered calls.
static _Noreturn void supervise(pid_t program, char *control_file) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != program) _exit(0);
  // Signals to the program's process group must not end the supervisor first.
  setpgid(0, 0);
  if (chdir(dirname(control_file)) < 0) _exit(126);
  for (struct pollfd ready = {listener, POLLIN, 0};; resume_due_calls()) {
    if (poll(&ready, 1, waiting_count == 0 ? -1 : 2) > 0) receive_call();
  }
}

int main(int argc, char **argv) {
  static const char flag[] = "--data-dir=";
  for (int at = 4; at < argc; at++) {
    if (strncmp(argv[at], flag, strlen(flag)) == 0) directory = argv[at] + strlen(flag);
  }
  const char *mode = argc > 2 ? argv[2] : "";
  records = strcmp(mode, "record") == 0;
  bool syncs_only = records || strcmp(mode, "syncs") == 0;
  if (directory == NULL || directory[0] != '/' || (!syncs_only && strcmp(mode, "all") != 0)) {
    fputs("usage: slow-disk CONTROL_FILE syncs|all|record PROGRAM [ARGUMENT...] --data-dir=/DIRECTORY\n", stderr);
    return 2;
  }
  control = mmap(NULL, sizeof *control, PROT_READ | PROT_WRITE, MAP_SHARED, open(argv[1], O_RDWR | O_CLOEXEC), 0);
  if (control == MAP_FAILED) fail(argv[1]);
  listener = install_filter(syncs_only);
  if (listener < 0) fail("seccomp");
  pid_t program = getpid();
  pid_t supervisor = fork();
  if (supervisor == 0) supervise(program, argv[1]);
  close(listener);
  if (supervisor < 0) fail("fork");
  execvp(argv[3], argv + 3);
  fail(argv[3]);
}
