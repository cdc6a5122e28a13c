using Graft.Consensus;

namespace Graft.Coordination.Tests;

/// <summary>Applies lock commands to the state in log order, as a node does.</summary>
internal sealed class LockLog
{
    private readonly DateTimeOffset _began = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    internal ICoordinationPart Part { get; private set; } = new LockPart();

    internal ulong Index { get; private set; }

    internal LockResponse Apply(LockCommand command) => LockResponse.Read(Apply(command.Encode().Span[1..]).Span);

    internal ReadOnlyMemory<byte> Apply(ReadOnlySpan<byte> command)
    {
        Index++;
        var at = new AppliedAt(new LogIndex(Index), _began.AddSeconds(Index), Seed: Index * 977);
        return Part.Apply(command, at, new FencingNumber((long)Index * 2));
    }

    internal ulong Open(string name = "somebody") =>
        Apply(
            new LockCommand
            {
                Operation = LockOperation.Open,
                Name = name,
                Lease = TimeSpan.FromSeconds(10),
            }
        ).Owner;

    internal LockResponse Acquire(ulong owner, ulong ticket, string name, bool waits = true, int places = 0) =>
        Apply(
            new LockCommand
            {
                Operation = LockOperation.Acquire,
                Owner = owner,
                Ticket = ticket,
                Waits = waits,
                Key = new LockKey(IsSemaphore: places > 0, name),
                Places = Math.Max(1, places),
            }
        );

    internal LockResponse Release(ulong owner, ulong ticket, bool isUnsettled = false, bool keepsHeld = false) =>
        Apply(
            new LockCommand
            {
                Operation = LockOperation.Release,
                Owner = owner,
                Ticket = ticket,
                IsUnsettled = isUnsettled,
                KeepsHeld = keepsHeld,
            }
        );

    internal LockResponse Say(LockOperation operation, ulong owner, ulong heard = 0) =>
        Apply(
            new LockCommand
            {
                Operation = operation,
                Owner = owner,
                Heard = heard,
            }
        );

    /// <summary>Returns the tickets that an owner holds, in ascending order.</summary>
    internal ulong[] HeldBy(ulong owner) =>
        [
            .. LockQueries
                .ReadGrants(Ask(LockQueries.GrantsQuery(owner, 0)))
                .Select(static grant => grant.Ticket)
                .Order(),
        ];

    internal List<LockInfo> List(string prefix = "") =>
        LockQueries.ReadList(Ask(LockQueries.ListQuery(prefix, null))).Locks;

    internal byte[] Save()
    {
        Action<BinaryWriter> write = Part.Capture();
        using var into = new MemoryStream();
        using (var writer = new BinaryWriter(into))
        {
            write(writer);
        }

        return into.ToArray();
    }

    internal void Load(byte[] snapshot)
    {
        Part = new LockPart();
        using var reader = new BinaryReader(new MemoryStream(snapshot));
        Part.Restore(reader);
    }

    private ReadOnlySpan<byte> Ask(ReadOnlyMemory<byte> question) => Part.Query(question.Span[1..]).Span;
}
