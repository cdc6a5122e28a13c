using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>
/// Refuses the commits that SQLite makes atomic across several files, if one of those is replicated. Each database's
/// commit is a separate log entry, so a failover could keep a part of the transaction. Single-threaded.
/// </summary>
/// <remarks>
/// SQLite lists the transaction's journals in a super-journal, syncs that file, appends its name to each journal while
/// it writes the databases, and commits by deleting it (<c>vdbeCommit</c> in vdbeaux.c). It rolls back if any of these
/// steps fails. Creating the file must succeed, because <c>BEGIN IMMEDIATE</c> includes every attached database, even
/// if the transaction changes only one.
/// </remarks>
/// <param name="databases">The run's databases.</param>
/// <param name="refusals">Fails the calls.</param>
internal sealed class SuperJournals(IGuardedDatabases databases, CallRefusals refusals)
{
    // SQLite attaches at most 125 databases, and its paths have at most 512 bytes.
    private const int LengthMax = 128 << 10;

    private readonly CallerPath _path = new();

    /// <summary>Fails the sync of a super-journal, which precedes every database's commit, even in WAL mode.</summary>
    /// <returns>False if the call still needs a response.</returns>
    internal bool TryRefuseSync(in Notification call, in FileStatus file) =>
        file.Kind == FileKind.Regular
        && _path.TryResolveDescriptor(call.Process, unchecked((int)call.Argument0), file)
        && TryRefuse(call, _path, HasHeader);

    /// <summary>
    /// Fails the deletion that would commit a transaction whose sync was skipped, as SQLite before 3.12 does with
    /// <c>synchronous=OFF</c>. A rollback deletes the file only once no journal refers to it.
    /// </summary>
    /// <returns>False if the call still needs a response.</returns>
    internal bool TryRefuseDeletion(in Notification call, CallerPath path) =>
        path.Status.Kind == FileKind.Regular && TryRefuse(call, path, EndsWithSuperJournal);

    // The magic number is still zero at this point. An unused journal is missing or empty, or its header is all zeros.
    private static bool HasHeader(int journal, long length)
    {
        Span<byte> header = stackalloc byte[28];
        return length > 0 && Linux.TryRead(journal, header, 0) && header.ContainsAnyExcept((byte)0);
    }

    private static bool EndsWithSuperJournal(int journal, long length)
    {
        ReadOnlySpan<byte> magic = [0xD9, 0xD5, 0x05, 0xF9, 0x20, 0xA1, 0x63, 0xD7];
        Span<byte> end = stackalloc byte[magic.Length];
        return HasHeader(journal, length)
            && Linux.TryRead(journal, end, Math.Max(0, length - end.Length))
            && end.SequenceEqual(magic);
    }

    private unsafe bool TryRefuse(in Notification call, CallerPath path, Func<int, long, bool> isChanged)
    {
        if (!DatabasePath.IsSuperJournal(path.Real) || path.Status.Length > LengthMax)
        {
            return false;
        }

        byte[] list = new byte[path.Status.Length];
        byte[] root = Encoding.UTF8.GetBytes($"/proc/{call.Process}/root");
        List<string> changed = [];
        bool isReplicated = false;
        foreach (byte[] name in Linux.TryReadStart([.. path.Real, 0], list) ? Launch.Split(list) : [])
        {
            byte[] terminated = [.. root, .. name, 0];
            fixed (byte* text = terminated)
            {
                int journal = (int)Linux.Call(SystemCall.Open, (nint)text, Linux.DoNotWait | Linux.CloseOnExecute);
                if (journal >= 0 && Linux.Examine(journal) is var file && isChanged(journal, file.Length))
                {
                    DatabasePath.Split(name, out ReadOnlySpan<byte> main);
                    changed.Add(Encoding.UTF8.GetString(main));
                    isReplicated |=
                        databases.TryFind(file.Identity, out int found, out _) && databases.IsPromoted(found);
                }

                Linux.Call(SystemCall.Close, journal);
            }
        }

        if (changed.Count < 2 || !isReplicated)
        {
            return false;
        }

        refusals.RefuseCommit(
            call,
            $"Transactions that change both {changed[0]} and {changed[1]} fail, because Graft can't replicate a commit "
                + "across attached databases atomically. Change one database per transaction, or move the tables into "
                + "one database. If the commit needn't be atomic across the files, use journal_mode=WAL."
        );
        return true;
    }
}
