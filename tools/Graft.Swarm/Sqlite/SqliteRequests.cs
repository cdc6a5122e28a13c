using System.Security.Cryptography;
using Graft.Consensus;
using Graft.Simulation.Nodes;
using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Swarm;

/// <summary>Generates the requests of one simulation's clients.</summary>
/// <param name="upgradesFromPrevious">
/// Whether the cluster changes to the newest SQL rules from the previous set, instead of from the first one.
/// </param>
/// <param name="limitsFts4">Whether FTS4 indexes stay small (<see cref="ScriptDraws.SchemaWithSmallFts4"/>).</param>
/// <param name="startsWithStatements">Whether the newest rules are those that allow statement replication.</param>
internal sealed class SqliteRequests(bool upgradesFromPrevious, bool limitsFts4, bool startsWithStatements)
{
    private const int PieceBytes = 7_000;
    private const long UploadSeconds = 60;

    // Triggered by count, so that the seed's other requests are unaffected.
    private const int ChangeEach = 60;

    // Indexes into Engines. A simulation cycles through the first three, optionally with PreviousRules as the third.
    private const int CycleLength = 3;
    private const int FirstRules = 2;
    private const int PreviousRules = 3;

    private static readonly string[] Users = ["ada", "bob"];
    private static readonly string[] Permissions =
    [
        "read",
        "read:a",
        "read:b",
        "read:c",
        "read:s",
        "write:a",
        "write:c",
        "write:k",
        "write:w",
        "write",
    ];

    // Shared by all simulations, because creating it takes longer than anything else that they do.
    private static readonly Lazy<byte[]> Uploaded = new(MakeDatabase);

    // The engines differ in one setting and in their rules, so every state machine supports them. Switching from the
    // last to the first needs no copy.
    private static readonly Lazy<Fingerprint[]> Engines = new(static () => EnginesUpTo(RuleSets.Newest));
    private static readonly Lazy<Fingerprint[]> StatementEngines = new(static () =>
        EnginesUpTo(RuleSets.LastForStatements)
    );

    private readonly Queue<ReadOnlyMemory<byte>> _upload = new();
    private readonly Queue<ReadOnlyMemory<byte>> _change = new();
    private int _drawn;

    /// <summary>The command that creates the tables that most requests use.</summary>
    internal ReadOnlyMemory<byte> Schema =>
        SqlWire.Encode(
            new SqlRequest([new SqlStatement(limitsFts4 ? ScriptDraws.SchemaWithSmallFts4 : ScriptDraws.Schema)])
        );

    /// <summary>Generates a command: a random request, a chunk of a database upload, or an engine change.</summary>
    internal ReadOnlyMemory<byte> Draw(SeededRandom random)
    {
        if (random.Chance(5))
        {
            BeginUpload();
        }

        // Other writes are interleaved with the upload, and a chunk may be lost.
        if (_upload.Count > 0 && random.Chance(500))
        {
            return _upload.Dequeue();
        }

        if (++_drawn % ChangeEach == 0)
        {
            BeginChange(_drawn / ChangeEach % CycleLength);
        }

        if (_change.TryDequeue(out ReadOnlyMemory<byte> change))
        {
            return change;
        }

        if (random.Chance(15))
        {
            return SqlWire.Encode(DrawAccount(random));
        }

        byte[] drawn;
        do
        {
            drawn = SqlWire.Encode(new ScriptDraws(random, limitsFts4).Request() with { User = DrawUser(random) });
        } while (drawn.Length > MachineSimulation.CommandBytesMax);
        return drawn;
    }

    /// <summary>
    /// Returns the commands that switch engines: 0 is the initial engine, 1 has foreign keys off, and 2 uses the first
    /// rule set.
    /// </summary>
    internal static ReadOnlyMemory<byte>[] ChangeEngine(int from, int to, bool startsWithStatements = false)
    {
        Fingerprint[] engines = (startsWithStatements ? StatementEngines : Engines).Value;
        return
        [
            SqlCommandCodec.EncodeOffer(new NodeId(1), engines[to]),
            SqlCommandCodec.EncodeRenewal(engines[from].Value, engines[to]),
        ];
    }

    /// <summary>
    /// Chooses the user whose permissions apply to a request. Usually null, which means unrestricted.
    /// </summary>
    internal static string? DrawUser(SeededRandom random) =>
        random.Chance(100) ? Users[random.Next(0, Users.Length - 1)] : null;

    // Guess the revision. The change is rejected if the guess is wrong.
    private static AccountChange DrawAccount(SeededRandom random)
    {
        string name = Users[random.Next(0, Users.Length - 1)];
        ulong revision = random.NextBelow(6);
        AccountRights rights = AccountRights.None;
        for (int left = random.Next(0, 5); left > 0; left--)
        {
            rights = rights.Change(Permissions[random.Next(0, Permissions.Length - 1)], isGranted: true)!;
        }

        return random.Chance(150)
            ? new AccountChange.Remove(revision, name)
            : new AccountChange.Put(revision, name, rights, null);
    }

    private static Fingerprint[] EnginesUpTo(SqlRules newest) =>
        [
            FingerprintOf(foreignKeys: true, newest),
            FingerprintOf(foreignKeys: false, newest),
            FingerprintOf(foreignKeys: true, RuleSets.First),
            FingerprintOf(foreignKeys: true, RuleSets.All[newest.Number - 2]),
        ];

    private static Fingerprint FingerprintOf(bool foreignKeys, SqlRules rules) =>
        new Engine(SqliteLibrary.Load(null), foreignKeys, rules).Fingerprint;

    // Cycle through the engines. If a change is lost, the following ones are rejected until the cycle returns to it.
    private void BeginChange(int to) =>
        Array.ForEach(
            ChangeEngine(EngineAt((to + CycleLength - 1) % CycleLength), EngineAt(to), startsWithStatements),
            _change.Enqueue
        );

    private int EngineAt(int step) => step == FirstRules && upgradesFromPrevious ? PreviousRules : step;

    private void BeginUpload()
    {
        byte[] database = Uploaded.Value;
        byte[] hash = SHA256.HashData(database);
        _upload.Enqueue(Upload.EncodeBegin(new Upload(hash, database.Length, UploadSeconds)));
        for (int offset = 0; offset < database.Length; offset += PieceBytes)
        {
            _upload.Enqueue(
                Upload.EncodePiece(
                    hash,
                    offset,
                    database.AsSpan(offset, Math.Min(PieceBytes, database.Length - offset))
                )
            );
        }

        _upload.Enqueue(Upload.EncodeEnd(hash));
        _upload.Enqueue(Schema);
    }

    private static byte[] MakeDatabase()
    {
        SqliteStateMachine machine = SqliteSubject.Open(
            new SimulatedMachineContext(new MemoryDisk(), TimeProvider.System)
        );
        using var file = new MemoryStream();
        Task filled = FillAsync(machine, file);
        return filled.IsCompletedSuccessfully
            ? file.ToArray()
            : throw new InvalidOperationException(
                "The inline state machine failed or didn't complete synchronously.",
                filled.Exception
            );
    }

    // Completes synchronously.
    private static async Task FillAsync(SqliteStateMachine machine, Stream file)
    {
        await using (machine)
        {
            await machine.OpenAsync(new MachineContext(new ClusterId(1), new NodeId(1), GraftNode.DefaultGroup));
            var batch = new CommandBatch();
            batch.Add(machine.Proposal, default);
            await machine.ApplyAsync(batch);
            await machine.CommitAsync(new StateCommit(default, [], ReplacesRows: false));
            batch = new CommandBatch();
            batch.Add(
                SqlWire.Encode(
                    new SqlRequest([
                        new SqlStatement(
                            "CREATE TABLE loaded(x, y); INSERT INTO loaded VALUES (1, 2), (3, hex(zeroblob(3000)))"
                        ),
                    ])
                ),
                default
            );
            await machine.ApplyAsync(batch);
            await machine.CommitAsync(new StateCommit(default, [], ReplacesRows: false));
            await machine.BackupAsync(file, vacuum: true, cancellation: CancellationToken.None);
        }
    }
}
