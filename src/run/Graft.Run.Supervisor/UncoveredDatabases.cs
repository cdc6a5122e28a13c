using System.Buffers;
using System.Numerics;
using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>
/// Refuses the commits to SQLite databases that neither <c>--database</c> nor <c>--files</c> covers, because a failover
/// would lose them. Single-threaded.
/// </summary>
/// <remarks>
/// A transaction fails at its first write, which goes to the journal, to the WAL or, without either, to the main file.
/// Readers can still roll back a hot journal, and recover and checkpoint a WAL.
/// </remarks>
/// <param name="roots">The replicated directories and the exclusions.</param>
/// <param name="refusals">Fails the calls.</param>
internal sealed class UncoveredDatabases(RunRoots roots, CallRefusals refusals)
{
    private const int PageSizeMin = 512;
    private const int PageSizeMax = 65536;

    private static readonly SearchValues<char> Wildcards = SearchValues.Create(@"*?[\");
    private static readonly SearchValues<char> ShellSyntax = SearchValues.Create(" \t\n!\"#$&'()*;<>?[\\]`{|}~");

    private readonly ScratchDirectories _scratch = ScratchDirectories.OfSupervisor();
    private readonly CallerPath _path = new();
    private readonly byte[] _sibling = new byte[CallerPath.LengthMax + "-journal\0".Length];

    /// <summary>Fails a write if it is part of a commit to an uncovered database.</summary>
    /// <param name="call">A call on a descriptor.</param>
    /// <param name="file">The call's file, which isn't one of the run's databases.</param>
    /// <returns>False if the call still needs a response.</returns>
    internal bool TryRefuse(in Notification call, in FileStatus file)
    {
        bool isWrite =
            (SystemCall)call.Number
            is SystemCall.Write
                or SystemCall.WriteAt
                or SystemCall.WriteVector
                or SystemCall.WriteVectorAt
                or SystemCall.WriteVectorAt2;
        int descriptor = unchecked((int)call.Argument0);
        if (!isWrite || file.Kind != FileKind.Regular || !_path.TryResolveDescriptor(call.Process, descriptor, file))
        {
            return false;
        }

        FileRole role = DatabasePath.Split(_path.Real, out ReadOnlySpan<byte> main);
        bool isRefused = IsUncovered(main) && IsCommit(call, role, main) && !CommandMark.IsSet(call.Process);
        if (isRefused)
        {
            refusals.RefuseCommit(call, Describe(Encoding.UTF8.GetString(main)));
        }

        return isRefused;
    }

    private static string Describe(string path)
    {
        string pattern = string.Concat(path.Select(static each => Wildcards.Contains(each) ? $@"\{each}" : $"{each}"));
        return $"Writes to the SQLite database {path} fail, because it isn't replicated and a failover would lose "
            + $"them. On all machines, add --database {Quote(path)} to replicate it, or --exclude {Quote(pattern)} if "
            + "a failover may discard it.";

        static string Quote(string text) =>
            text.AsSpan().ContainsAny(ShellSyntax) ? $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'" : text;
    }

    private bool IsUncovered(ReadOnlySpan<byte> main) =>
        !roots.Contains(main) && !_scratch.Contains(main) && !roots.IsExcludedOutside(main);

    // SQLite's lock distinguishes its writes from those of a program that copies the files. For a VFS without such
    // locks, the header of a journal or WAL does. A journal's header fills a sector, whereas the write that zeroes it
    // after a rollback is shorter.
    private bool IsCommit(in Notification call, FileRole role, ReadOnlySpan<byte> main)
    {
        ulong? length = (SystemCall)call.Number is SystemCall.Write or SystemCall.WriteAt ? call.Argument2 : null;
        bool mayBePage = length is not { } bytes || (bytes >= PageSizeMin && BitOperations.IsPow2(bytes));
        return role switch
        {
            FileRole.Main => mayBePage
                && FindLock(main) == LockKind.Write
                && !IsRecovering(main)
                && !ChangesNothing(call, length),
            FileRole.Wal => FindLock(main) != LockKind.None || (length == WalReader.HeaderSize && MayBeDatabase(main)),
            FileRole.Journal => mayBePage
                && (FindLock(main) != LockKind.None || (IsReadable(call) && MayBeDatabase(main))),
            _ => false,
        };
    }

    private static bool IsReadable(in Notification call) =>
        ProcessFolder.TryReadPosition(call.Process, unchecked((int)call.Argument0), out _, out int flags)
        && (flags & Linux.ReadWrite) != 0;

    // After a refusal, SQLite restores the pages from a journal in memory. Under exclusive locking, the connection
    // can't read until that has succeeded.
    private static bool ChangesNothing(in Notification call, ulong? length)
    {
        int descriptor = unchecked((int)call.Argument0);
        long offset = unchecked((long)call.Argument3);
        if (
            length is not { } bytes
            || bytes > PageSizeMax
            || (
                (SystemCall)call.Number == SystemCall.Write
                && !ProcessFolder.TryReadPosition(call.Process, descriptor, out offset, out _)
            )
        )
        {
            return false;
        }

        (byte[] written, byte[] stored) = (new byte[bytes], new byte[bytes]);
        int file = ProcessFolder.Reopen(call.Process, descriptor, flags: 0);
        bool isRead =
            file >= 0
            && offset <= Linux.Examine(file).Length - stored.Length
            && Linux.TryRead(file, stored, offset)
            && CallListener.TryReadMemory(call.Process, call.Argument1, written);
        Linux.Call(SystemCall.Close, file);
        return isRead && written.AsSpan().SequenceEqual(stored);
    }

    // A new database is empty.
    private bool MayBeDatabase(ReadOnlySpan<byte> main)
    {
        Span<byte> start = stackalloc byte[DatabaseHeader.Magic.Length];
        return Linux.TryExamine(Terminate(main), isLink: false, out FileStatus file)
            && file.Kind == FileKind.Regular
            && (file.Length == 0 || (Linux.TryReadStart(_sibling, start) && start.SequenceEqual(DatabaseHeader.Magic)));
    }

    // A hot journal or a WAL with frames predates the refusals, or belongs to a graft exec command.
    private bool IsRecovering(ReadOnlySpan<byte> main) =>
        HasContents(main, "-journal"u8) || HasContents(main, "-wal"u8);

    private bool HasContents(ReadOnlySpan<byte> main, ReadOnlySpan<byte> suffix)
    {
        Span<byte> first = stackalloc byte[1];
        return Linux.TryExamine(Terminate(main, suffix), isLink: false, out FileStatus file)
            && file.Kind == FileKind.Regular
            && Linux.TryReadStart(_sibling, first)
            && first[0] != 0;
    }

    private unsafe LockKind FindLock(ReadOnlySpan<byte> main)
    {
        fixed (byte* path = Terminate(main))
        {
            int file = (int)Linux.Call(SystemCall.Open, (nint)path, Linux.DoNotWait | Linux.CloseOnExecute);
            LockKind kind = DatabaseFiles.FindSqliteLock(file);
            Linux.Call(SystemCall.Close, file);
            return kind;
        }
    }

    private byte[] Terminate(ReadOnlySpan<byte> main, ReadOnlySpan<byte> suffix = default)
    {
        main.CopyTo(_sibling);
        suffix.CopyTo(_sibling.AsSpan(main.Length));
        _sibling[main.Length + suffix.Length] = 0;
        return _sibling;
    }
}
