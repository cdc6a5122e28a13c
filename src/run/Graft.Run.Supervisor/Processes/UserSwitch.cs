using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>Restarts this process as another user, for <c>graft run --run-as</c>.</summary>
/// <remarks>
/// The whole node changes its user, because a supervisor without <c>CAP_SYS_PTRACE</c> can inspect only processes of
/// its own user. A change of user also makes a process undumpable until its next <c>execve</c> (prctl(2)), so the
/// process executes itself again, with the same process id.
/// </remarks>
internal static unsafe class UserSwitch
{
    private const uint Root = 0;

    /// <summary>Whether this process is privileged enough to change its user.</summary>
    internal static bool IsPossible => Linux.Call(SystemCall.User) == (nint)Root;

    /// <summary>Returns whether this process already runs as the user.</summary>
    internal static bool IsCurrent(UserAccount account) =>
        Linux.Call(SystemCall.User) == (nint)account.User
        && (!account.HasExplicitGroup || Linux.Call(SystemCall.EffectiveGroup) == (nint)account.Group);

    /// <summary>Gives the user the directories that are missing or empty. Existing data keeps its owner.</summary>
    /// <param name="account">The user.</param>
    /// <param name="directories">The directories that the node writes to.</param>
    /// <exception cref="IOException">A directory could not be created, or its owner could not be changed.</exception>
    internal static void GiveDirectories(UserAccount account, IEnumerable<string> directories)
    {
        // Decide first, because one directory may be created inside another.
        string[] unused = [.. directories.Select(FindUnused).OfType<string>()];
        foreach (string directory in unused)
        {
            Directory.CreateDirectory(directory);
            fixed (byte* path = Terminate(directory))
            {
                if (Linux.Call(SystemCall.LinkOwner, (nint)path, (nint)account.User, (nint)account.Group) != 0)
                {
                    throw new IOException($"could not change the owner of {directory}: {Linux.Describe(Linux.Error)}");
                }
            }
        }
    }

    /// <summary>
    /// Changes the user of the calling thread only. The caller must then call <see cref="ExecuteAgain"/> on the same
    /// thread, or exit.
    /// </summary>
    /// <exception cref="IOException">The change is not permitted.</exception>
    internal static void Assume(UserAccount account)
    {
        RemoveDiagnosticFiles();
        nint user = (nint)account.User;
        nint group = (nint)account.Group;
        fixed (uint* groups = account.Groups)
        {
            if (
                Linux.Call(SystemCall.SetGroups, account.Groups.Length, (nint)groups) != 0
                || Linux.Call(SystemCall.SetAllGroups, group, group, group) != 0
                || Linux.Call(SystemCall.SetAllUsers, user, user, user) != 0
            )
            {
                throw new IOException(
                    $"could not change to user {account.Name}: {Linux.Describe(Linux.Error)}. "
                        + "A container needs the SETUID and SETGID capabilities"
                );
            }
        }
    }

    /// <summary>Returns whether the calling thread may create files in a directory.</summary>
    internal static bool MayWrite(string directory) => Linux.MayWrite(Terminate(directory));

    /// <summary>Returns this process's command line, with the environment that the user gets.</summary>
    internal static Launch ReadCommand(UserAccount account)
    {
        byte[][] own =
        [
            .. ((string[])[$"HOME={account.Home}", $"USER={account.Name}", $"LOGNAME={account.Name}"]).Select(
                Encoding.UTF8.GetBytes
            ),
        ];
        byte[][] others =
        [
            .. Launch
                .ReadOwnVariables()
                .Where(variable =>
                    !Array.Exists(own, each =>
                        variable.AsSpan().StartsWith(each.AsSpan(..(Array.IndexOf(each, (byte)'=') + 1)))
                    )
                ),
        ];
        return new Launch(Launch.Split(File.ReadAllBytes("/proc/self/cmdline")), [.. others, .. own], -1, []);
    }

    /// <summary>Replaces this process with a new instance of its executable. Returns only by throwing.</summary>
    /// <exception cref="IOException">The executable is inaccessible.</exception>
    internal static void ExecuteAgain(Launch command)
    {
        string program = Environment.ProcessPath!;
        byte** arguments = Spawner.Copy(command.Arguments);
        byte** variables = Spawner.Copy(command.Variables);
        fixed (byte* path = Terminate(program))
        {
            Linux.Call(SystemCall.Execute, (nint)path, (nint)arguments, (nint)variables);
        }

        throw new IOException(
            $"could not execute {program} as that user: {Linux.Describe(Linux.Error)}. "
                + "Install Graft in a directory that all users can read"
        );
    }

    // Returns the real path of a directory that root can safely give away, or null.
    private static string? FindUnused(string directory)
    {
        // Root must not follow another user's link, which could lead to a directory such as /etc/cron.d.
        bool hasForeignLink = false;
        string real = PhysicalPath.Resolve(directory, part =>
            hasForeignLink |=
                Linux.TryExamine(Terminate(part), isLink: true, out FileStatus link)
                && link is { Kind: FileKind.Link, User: not Root }
        );
        if (hasForeignLink || File.Exists(real))
        {
            return null;
        }

        // A new volume contains lost+found. A directory such as /tmp is shared, and writable already.
        return
            !Directory.Exists(real)
            || (
                Directory.EnumerateFileSystemEntries(real).All(static entry => Path.GetFileName(entry) == "lost+found")
                && (new DirectoryInfo(real).UnixFileMode & UnixFileMode.OtherWrite) == 0
            )
            ? real
            : null;
    }

    // The .NET runtime names these files after the process, and the new runtime couldn't replace root's files.
    private static void RemoveDiagnosticFiles()
    {
        var temporary = new DirectoryInfo(Path.GetTempPath());
        foreach (string prefix in temporary.Exists ? (string[])["dotnet-diagnostic", "clr-debug-pipe"] : [])
        {
            foreach (FileInfo file in temporary.EnumerateFiles($"{prefix}-{Environment.ProcessId}-*"))
            {
                fixed (byte* path = Terminate(file.FullName))
                {
                    Linux.Call(SystemCall.Unlink, (nint)path);
                }
            }
        }
    }

    private static byte[] Terminate(string path) => Encoding.UTF8.GetBytes($"{path}\0");
}
