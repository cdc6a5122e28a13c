using System.Runtime.InteropServices;

namespace Graft.Run.Supervisor.Tests;

/// <summary>The SQLite model with a node that accepts or rejects commits at arbitrary times.</summary>
internal sealed class ModelWorld : INodeLink
{
    private readonly ModelMachine _machine;
    private readonly ModelReplica _replica = new([]);
    private readonly List<string>? _history;
    private byte[] _reserved = [];
    private MessageHeader? _undecided;
    private ulong _number;

    /// <param name="seed">Determines every step.</param>
    /// <param name="pageSize">The page size of the new database.</param>
    /// <param name="hasOutsiders">Whether processes outside the run use the database.</param>
    /// <param name="history">Receives the event trace, or null.</param>
    /// <param name="hasFullDisk">Whether the guard's writes to the WAL sometimes fail.</param>
    /// <param name="copiesInCheckpoint">Whether another file is copied over the database during a checkpoint.</param>
    internal ModelWorld(
        int seed,
        int pageSize,
        bool hasOutsiders,
        List<string>? history,
        bool hasFullDisk = false,
        bool copiesInCheckpoint = false
    )
    {
        _history = history;
        _machine = new ModelMachine(new Random(seed), [], this)
        {
            PageSize = pageSize,
            MayChangePageSize = pageSize == 512,
            HasOutsiders = hasOutsiders,
            CopiesInCheckpoint = copiesInCheckpoint,
            History = history,
            Confirmed = Confirm,
            DiskFull = hasFullDisk ? CheckReverted : null,
        };
    }

    internal int Confirmed { get; private set; }

    /// <summary>The number of replicated commits that then failed because of a full disk.</summary>
    internal int Reverted { get; private set; }

    /// <summary>Whether the guard has ended the run, for example because of a foreign file.</summary>
    internal bool IsOver => _machine.Guard.HasFailed;

    public bool IsWindowFull => false;

    public ulong TakeNumber() => ++_number;

    public bool TryReserve(int length, out Span<byte> body)
    {
        body = _reserved = new byte[length];
        return _machine.Random.Next(4) != 0;
    }

    public void Send(in MessageHeader header)
    {
        Assert.Null(_undecided);
        _history?.Add($"  sent {header}: size, count and pages {string.Join(' ', ReadNumbers(_reserved))}");
        _replica.Add(_reserved);
        _undecided = (header.Flags & MessageHeader.Yes) != 0 ? header : null;
    }

    public void Post(in MessageHeader header, ReadOnlySpan<byte> body)
    {
        _history?.Add($"  posted {(SupervisorMessage)header.Kind} {System.Text.Encoding.UTF8.GetString(body)}");
        if (header.Kind == (byte)SupervisorMessage.Dropped)
        {
            _replica.Discard();
        }
        else if (header.Kind == (byte)SupervisorMessage.Database)
        {
            _replica.PageSize = DatabaseMessage.Read(body).PageSize;
        }
    }

    public void Log(LogLevel level, string line) => _history?.Add(line);

    internal void Step()
    {
        if (_machine.Random.Next(10) == 0)
        {
            Decide(isAccepted: _machine.Random.Next(10) != 0);
        }

        _machine.Step();
    }

    /// <summary>
    /// Kills all processes and gives the guard time to repair the copy and to complete the main file. The guard is not
    /// notified that the node can accept messages again, because another message may have used that opportunity.
    /// </summary>
    internal void Settle()
    {
        _machine.KillAll();
        _machine.Guard.SetMajority(true);
        for (int turn = 0; turn < 40; turn++)
        {
            Decide(isAccepted: true);
            _machine.Poll(1000);
        }

        if (!IsOver && _machine.ReadAtRest() is { } database)
        {
            Assert.False(_machine.Guard.IsUnsettled);
            Assert.True(database.AsSpan().SequenceEqual(_replica.Bytes), "The copy differs at rest.");
            Assert.True(
                _machine.Files.Main.Read(0, database.Length).AsSpan().SequenceEqual(database),
                "The main file of the idle database is incomplete."
            );
        }
    }

    private static int[] ReadNumbers(byte[] body) =>
        MemoryMarshal.Cast<byte, int>(body)[..(2 + BitConverter.ToInt32(body, 4))].ToArray();

    private void Confirm(byte[] database)
    {
        Confirmed++;
        Assert.True(
            _machine.WasDisturbed || database.AsSpan().SequenceEqual(_replica.Bytes),
            "The copy differs from a confirmed commit."
        );
    }

    private void CheckReverted(byte[] database)
    {
        Reverted++;
        Assert.True(database.AsSpan().SequenceEqual(_replica.Bytes), "The copy contains a commit that has failed.");
    }

    private void Decide(bool isAccepted)
    {
        if (_undecided is not { } last)
        {
            return;
        }

        if (last.Kind == (byte)SupervisorMessage.Audit)
        {
            isAccepted = _replica.Audit();
            Assert.True(isAccepted || _machine.WasDisturbed, "An audit failed without a cause.");
        }
        else if (isAccepted)
        {
            _replica.Commit();
            Assert.True(_machine.IsExpected(_replica.Bytes), "The copy is not a state that SQLite committed.");
        }

        _history?.Add($"decided {last.Number}: {isAccepted}");
        _replica.Discard();
        _undecided = null;
        Assert.True(_machine.Guard.Decide(last.Number, isAccepted));
    }
}
