using System.Collections.Immutable;

namespace Graft.Coordination;

/// <summary>The kinds of lock queries. The numeric values are part of the wire format.</summary>
internal enum LockQueryKind : byte
{
    /// <summary>Lists an owner's grants after a given fencing token.</summary>
    Grants = 1,

    /// <summary>Lists all owners, with the log index of each one's last command.</summary>
    Owners = 2,

    /// <summary>Lists locks and their holders, for display.</summary>
    List = 3,
}

/// <summary>A granted request.</summary>
internal readonly record struct LockGrant(ulong Ticket, long Fence, int Place);

/// <summary>An owner's lease, as needed to detect its expiry.</summary>
internal readonly record struct LockLease(ulong Owner, ulong HeardAt, TimeSpan Lease);

/// <summary>Encodes and decodes lock queries and their responses.</summary>
internal static class LockQueries
{
    // A page ends after the lock that takes the response over this size. The client then requests the next page.
    private const int ListBytesMax = 64 << 10;

    // The maximum number of holders listed for a semaphore.
    private const int HoldersMax = 100;

    internal static ReadOnlyMemory<byte> GrantsQuery(ulong owner, long since) =>
        NewQuery(LockQueryKind.Grants).Number(owner).Number(since).Written;

    internal static ReadOnlyMemory<byte> OwnersQuery() => NewQuery(LockQueryKind.Owners).Written;

    internal static ReadOnlyMemory<byte> ListQuery(string prefix, LockKey? after) =>
        NewQuery(LockQueryKind.List)
            .Text(prefix)
            .Byte(
                after is { } key
                    ? key.IsSemaphore
                        ? (byte)2
                        : (byte)1
                    : (byte)0
            )
            .Text(after?.Name ?? "")
            .Written;

    /// <exception cref="ArgumentException">The query kind is unknown.</exception>
    internal static ReadOnlyMemory<byte> Execute(LockTable table, ReadOnlySpan<byte> query)
    {
        var from = new FieldReader(query);
        var to = new FieldWriter();
        switch ((LockQueryKind)from.Byte())
        {
            case LockQueryKind.Grants:
                WriteGrants(table, from.Unsigned(), from.Number(), to);
                break;
            case LockQueryKind.Owners:
                foreach (LockOwner owner in table.Owners.Values)
                {
                    to.Number(owner.Id).Number(owner.HeardAt).Number(owner.Lease.Ticks);
                }

                break;
            case LockQueryKind.List:
                string prefix = from.Text();
                byte kind = from.Byte();
                WriteList(table, prefix, kind == 0 ? null : new LockKey(kind == 2, from.Text()), to);
                break;
            default:
                throw new ArgumentException(
                    "This node doesn't support this lock query. If a newer version sent the query, upgrade "
                        + "the nodes first.",
                    nameof(query)
                );
        }

        return to.Written;
    }

    internal static List<LockGrant> ReadGrants(ReadOnlySpan<byte> response)
    {
        var from = new FieldReader(response);
        List<LockGrant> grants = [];
        while (!from.IsAtEnd)
        {
            grants.Add(new LockGrant(from.Unsigned(), from.Number(), (int)from.Number()));
        }

        return grants;
    }

    internal static List<LockLease> ReadOwners(ReadOnlySpan<byte> response)
    {
        var from = new FieldReader(response);
        List<LockLease> owners = [];
        while (!from.IsAtEnd)
        {
            owners.Add(new LockLease(from.Unsigned(), from.Unsigned(), new TimeSpan(from.Number())));
        }

        return owners;
    }

    /// <returns>The locks, and whether this is the last page.</returns>
    internal static (List<LockInfo> Locks, bool IsLast) ReadList(ReadOnlySpan<byte> response)
    {
        var from = new FieldReader(response);
        List<LockInfo> locks = [];
        while (from.Byte() == 1)
        {
            (bool isSemaphore, string name, int waiting) = (from.Flag(), from.Text(), (int)from.Number());
            var holders = new LockHolder[from.Count(HoldersMax)];
            for (int i = 0; i < holders.Length; i++)
            {
                holders[i] = new LockHolder(
                    from.Text(),
                    new FencingNumber(from.Number()),
                    (int)from.Number(),
                    from.Time()
                );
            }

            locks.Add(new LockInfo(name, isSemaphore, ImmutableArray.Create(holders), waiting));
        }

        return (locks, from.Byte() == 0);
    }

    private static FieldWriter NewQuery(LockQueryKind kind) =>
        new FieldWriter().Byte(LockCommand.Kind).Byte((byte)kind);

    private static void WriteGrants(LockTable table, ulong id, long since, FieldWriter to)
    {
        // An unknown owner gets an empty result, and learns of the expiry from the next renewal.
        if (table.Owners.TryGetValue(id, out LockOwner? owner) && owner.LastGrant > since)
        {
            foreach (LockRequest request in owner.Requests.Values.Where(request => request.Fence > since))
            {
                to.Number(request.Ticket).Number(request.Fence).Number(request.Place);
            }
        }
    }

    private static void WriteList(LockTable table, string prefix, LockKey? after, FieldWriter to)
    {
        foreach (LockKey key in table.KeysAfter(prefix, after))
        {
            if (to.Length > ListBytesMax)
            {
                // The byte 0 ends the list, and the byte 1 after it means that more pages exist.
                to.Byte(0).Byte(1);
                return;
            }

            LockWaitQueue line = table.Line(key)!;
            int count = Math.Min(line.Held.Count, HoldersMax);
            to.Byte(1).Flag(key.IsSemaphore).Text(key.Name).Number(line.Waiting).Number(count);
            foreach (LockRequest held in line.Held.Take(count))
            {
                to.Text(table.Owners[held.Owner].Name).Number(held.Fence).Number(held.Place).Number(held.Since);
            }
        }

        to.Byte(0).Byte(0);
    }
}
