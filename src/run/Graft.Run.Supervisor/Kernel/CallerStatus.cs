using System.Buffers.Text;

namespace Graft.Run.Supervisor;

/// <summary>
/// A thread's identity and file permissions, from <c>/proc/TID/status</c>. The values are valid until the next read.
/// </summary>
internal sealed class CallerStatus
{
    // Enough for about a thousand supplementary groups.
    private const int TextMax = 12 << 10;

    private readonly byte[] _text = new byte[TextMax];
    private readonly uint[] _groups = new uint[TextMax / 2];

    /// <summary>The id of the thread's process.</summary>
    internal int Process => (int)Number("\nTgid:\t"u8, 0);

    /// <summary>The id of the thread that traces this thread, or 0.</summary>
    internal int Tracer => (int)Number("\nTracerPid:\t"u8, 0);

    /// <summary>The number of threads in the process.</summary>
    internal int Threads => (int)Number("\nThreads:\t"u8, 0);

    /// <summary>The number of the thread's seccomp filters.</summary>
    internal int Filters => (int)Number("\nSeccomp_filters:\t"u8, 0);

    /// <summary>The user for file access (fsuid).</summary>
    internal uint User => Number("\nUid:\t"u8, 3);

    /// <summary>The group for file access (fsgid).</summary>
    internal uint Group => Number("\nGid:\t"u8, 3);

    internal int Umask => ProcessFolder.ParseOctal(ProcessFolder.Field(_text, "\nUmask:\t"u8));

    /// <summary>Whether the thread has <c>CAP_SYS_PTRACE</c>, and so can inspect any process.</summary>
    internal bool CanInspectAll => HasBit("\nCapEff:\t"u8, 19);

    /// <summary>Returns the status of the supervisor itself.</summary>
    internal static CallerStatus OfSupervisor()
    {
        var status = new CallerStatus();
        return status.TryRead(Environment.ProcessId)
            ? status
            : throw new IOException("Could not read /proc/self/status. graft run requires that /proc is mounted.");
    }

    /// <summary>Reads a thread's status. Returns false if the thread has exited.</summary>
    internal bool TryRead(int thread)
    {
        Span<byte> path = stackalloc byte[ProcessFolder.PathMax];
        ProcessFolder.WritePath(path, thread, "/status"u8);
        return Linux.TryReadStart(path, _text) && Process != 0;
    }

    /// <summary>Returns the supplementary groups.</summary>
    internal ReadOnlySpan<uint> ReadGroups()
    {
        ReadOnlySpan<byte> line = ProcessFolder.Field(_text, "\nGroups:\t"u8);
        int count = 0;
        while (Utf8Parser.TryParse(line, out uint group, out int digits))
        {
            _groups[count++] = group;
            line = line[digits..].TrimStart((byte)' ');
        }

        return _groups.AsSpan(0, count);
    }

    /// <summary>Returns whether a signal has no effect on the process.</summary>
    internal bool Ignores(int signal)
    {
        // SIGCHLD, SIGCONT, SIGURG and SIGWINCH do nothing to a running process that has no handler (signal(7)).
        return HasBit("\nSigIgn:\t"u8, signal - 1)
            || (signal is 17 or 18 or 23 or 28 && !HasBit("\nSigCgt:\t"u8, signal - 1));
    }

    private bool HasBit(ReadOnlySpan<byte> label, int bit) =>
        Utf8Parser.TryParse(ProcessFolder.Field(_text, label), out ulong bits, out _, 'x')
        && (bits & (1UL << bit)) != 0;

    private uint Number(ReadOnlySpan<byte> label, int column)
    {
        ReadOnlySpan<byte> line = ProcessFolder.Field(_text, label);
        for (; column > 0; column--)
        {
            line = line[(line.IndexOf((byte)'\t') + 1)..];
        }

        return Utf8Parser.TryParse(line, out uint value, out _) ? value : 0;
    }
}
