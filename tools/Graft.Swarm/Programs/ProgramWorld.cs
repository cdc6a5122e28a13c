using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Graft.Run.Files;
using Graft.Run.Supervisor;
using Graft.Run.Supervisor.Tests;
using Graft.Simulation.Nodes;

namespace Graft.Swarm;

/// <summary>
/// One run of an application in the SQLite model: its processes, the supervisor's guard, and the node's path from the
/// guard to the page log.
/// </summary>
/// <remarks>
/// The next event, and the step at which a process exits, are chosen at random. Other simulated clients continue
/// concurrently. The whole run stops when this client's process does.
/// </remarks>
internal sealed class ProgramWorld : INodeLink
{
    private readonly MultiStepClient _client;
    private readonly PageRun _run;
    private readonly string _name;
    private readonly DialoguePageWriter _log;
    private readonly Action<string, byte[]> _onConfirmed;
    private readonly ModelMachine _machine;

    // Answers the guard's audits.
    private readonly ModelReplica _replica;
    private readonly Queue<(MessageHeader Header, byte[] Body)> _messages = new();
    private Task _delivery = Task.CompletedTask;
    private PageCommit? _commit;
    private byte[] _reserved = [];
    private ulong _number;
    private ulong _failed;
    private string? _committed;

    /// <param name="client">Provides the simulation's random numbers and clock.</param>
    /// <param name="run">The run.</param>
    /// <param name="name">The database name.</param>
    /// <param name="file">The initial database file; empty if there was none.</param>
    /// <param name="log">The destination of the pages.</param>
    /// <param name="onConfirmed">
    /// Called when SQLite confirms a commit, with the command's name and the exact database contents expected after it.
    /// </param>
    internal ProgramWorld(
        MultiStepClient client,
        PageRun run,
        string name,
        byte[] file,
        DialoguePageWriter log,
        Action<string, byte[]> onConfirmed
    )
    {
        (_client, _run, _name, _log, _onConfirmed) = (client, run, name, log, onConfirmed);
        _replica = new ModelReplica(file) { PageSize = ModelPage.Size };
        _machine = new ModelMachine(new Random(client.Random.Next(0, int.MaxValue - 1)), file, this)
        {
            PageSize = ModelPage.Size,
            HasOutsiders = client.Random.Chance(200),
            Confirmed = Confirm,
        };
    }

    /// <summary>
    /// Whether the run is over, because another run may write or the outcome of a commit is unknown. All its processes
    /// are dead.
    /// </summary>
    internal bool IsOver { get; private set; }

    private Random Random => _machine.Random;

    private DatabaseGuard Guard => _machine.Guard;

    /// <summary>Runs the application for a number of turns.</summary>
    internal async Task WorkAsync(int turns)
    {
        for (; turns > 0 && !IsOver; turns--)
        {
            for (int steps = Random.Next(1, 40); steps > 0 && !IsOver; steps--)
            {
                _machine.Step();
                IsOver |= Guard.HasFailed;
            }

            BeginDelivery();
            await _client.PauseAsync(TimeSpan.FromMicroseconds(Random.Next(3000)));
        }
    }

    /// <summary>Terminates all processes and gives the guard time to bring the replica up to date.</summary>
    internal async Task EndAsync()
    {
        _machine.KillAll();
        Guard.SetMajority(true);
        for (int turn = 0; turn < 20 && !IsOver; turn++)
        {
            Guard.Send();
            BeginDelivery();
            await _delivery;
            _machine.Poll(1000);
            IsOver |= Guard.HasFailed;
        }

        if (!IsOver && _failed == 0 && _machine.ReadAtRest() is { } database)
        {
            ModelCheck.True(!Guard.IsUnsettled, "the guard must have no pending work after the application exits");
            Confirm(database);
        }
    }

    public bool IsWindowFull => false;

    public ulong TakeNumber() => ++_number;

    public bool TryReserve(int length, out Span<byte> body)
    {
        _reserved = new byte[length];
        body = _reserved;
        return Random.Next(4) != 0;
    }

    public void Send(in MessageHeader header) => _messages.Enqueue((header, _reserved));

    public void Post(in MessageHeader header, ReadOnlySpan<byte> body)
    {
        if (header.Kind == (byte)SupervisorMessage.Dropped)
        {
            _messages.Enqueue((header, []));
        }
    }

    public void Log(LogLevel level, string line) => ModelCheck.True(_machine.WasDisturbed, line);

    // Called when SQLite reports a successful commit to the application.
    private void Confirm(byte[] database)
    {
        if (_committed is not null && !_machine.WasDisturbed)
        {
            _onConfirmed(_committed, database);
        }
    }

    private void BeginDelivery()
    {
        if (_delivery.IsCompletedSuccessfully && _messages.Count > 0)
        {
            _delivery = DeliverAsync();
        }
    }

    private async Task DeliverAsync()
    {
        while (!IsOver && _messages.TryDequeue(out (MessageHeader Header, byte[] Body) message))
        {
            MessageHeader header = message.Header;
            if (header.Kind == (byte)SupervisorMessage.Dropped)
            {
                IsOver |= _commit is { } cut && await cut.DropAsync() == PageOutcome.RunIsOver;
                _commit = null;
                _replica.Discard();
                continue;
            }

            bool isLast = (header.Flags & MessageHeader.Yes) != 0;
            _replica.Add(message.Body);
            if (header.Kind == (byte)SupervisorMessage.Audit)
            {
                ModelCheck.True(!isLast || Guard.Decide(header.Number, _replica.Audit()));
                continue;
            }

            PageOutcome outcome =
                header.Number == _failed ? PageOutcome.Refused : await SendAsync(header.Number, message.Body, isLast);
            IsOver |= outcome == PageOutcome.RunIsOver;
            if (outcome == PageOutcome.Refused)
            {
                ModelCheck.True(
                    _log.IsDiskFull,
                    $"a SQLite commit must not be rejected unless a disk is full: {_commit?.Reason}"
                );
                _failed = header.Number;
            }

            if (isLast && !IsOver)
            {
                _commit = null;
                if (outcome == PageOutcome.Done)
                {
                    _committed = _log.LastName;
                    _replica.Commit();
                    ModelCheck.True(
                        _machine.IsExpected(_replica.Bytes),
                        "the log must have a state that SQLite committed"
                    );
                }

                _replica.Discard();
                ModelCheck.True(Guard.Decide(header.Number, outcome == PageOutcome.Done));
            }
        }
    }

    private ValueTask<PageOutcome> SendAsync(ulong number, byte[] body, bool isLast)
    {
        uint size = BinaryPrimitives.ReadUInt32LittleEndian(body);
        int count = BinaryPrimitives.ReadInt32LittleEndian(body.AsSpan(sizeof(uint)));
        ModelCheck.True(body.Length == PagesMessage.Length(count, ModelPage.Size));
        int at = 2 * sizeof(uint);
        uint[] numbers = MemoryMarshal.Cast<byte, uint>(body.AsSpan(at, count * sizeof(uint))).ToArray();
        _commit ??= _run.Begin(_name, number, ModelPage.Size, size);
        return _commit.SendAsync(numbers, body.AsMemory(at + (count * sizeof(uint))), isLast);
    }
}
