using Graft.Bench;

namespace Graft.DataBench.Comparison;

/// <summary>An operation that each client repeats.</summary>
/// <param name="Name">The name on the command line.</param>
/// <param name="Title">The name in the results.</param>
/// <param name="RunAsync">Runs the operation once, and records it in the client's ledger.</param>
internal sealed record Workload(string Name, string Title, Func<SqlClient, Task> RunAsync)
{
    internal const int Accounts = 100_000;
    internal const int Tellers = 100;
    internal const int Branches = 10;
    internal const int HotRows = 10;
    internal const int Counters = HotRows + 10_000;

    private const int InsertsPerTransaction = 200;

    internal static string Filler { get; } = new('x', 100);

    internal static Workload Insert { get; } = new("insert", "Single insert", InsertAsync);

    internal static Workload Read { get; } = new("read", "Point read", ReadAsync);

    internal static Workload LeaseRead { get; } = Read.WithLease();

    private static Workload Mixed { get; } = new("mixed", "90% point reads, 10% updates", ReadOrUpdateAsync);

    private static Workload Disjoint { get; } =
        new("disjoint", "Transaction on disjoint rows", static client => IncrementAsync(client, HotRows + client.Id));

    private static Workload TpcB { get; } = new("tpcb", "Interactive TPC-B", TransferAsync);

    internal static IReadOnlyList<Workload> All { get; } =
    [
        Insert,
        Read,
        LeaseRead,
        Mixed,
        Mixed.WithLease(),
        Disjoint,
        Disjoint.WithLease(),
        Disjoint.Optimistic(),
        new("hot", "Transaction on ten hot rows", static client => IncrementAsync(client, client.Random.Next(HotRows))),
        new("statement", "Statement in a transaction", InsertInTransactionAsync) { Operations = InsertsPerTransaction },
        TpcB,
        TpcB.Optimistic(),
        new("batch", "TPC-B in one batch", TransferInBatchAsync),
        new("queue", "Job queue, claim in a transaction", ClaimInTransactionAsync) { UsesJobs = true },
        new("queue-statement", "Job queue, claim in one statement", ClaimInStatementAsync) { UsesJobs = true },
        new("burst", "Synchronous burst", QueueIncrementAsync) { IsBurst = true },
        new("burst-8", "Synchronous burst, 8 pool threads", QueueIncrementAsync) { IsBurst = true, PoolThreadsMax = 8 },
    ];

    /// <summary>How many operations one run counts as.</summary>
    internal int Operations { get; private init; } = 1;

    internal bool UsesLease { get; private init; }

    internal bool IsOptimistic { get; private init; }

    internal bool UsesJobs { get; private init; }

    /// <summary>Whether all clients start their operations together, and then wait for the slowest one.</summary>
    internal bool IsBurst { get; private init; }

    internal int? PoolThreadsMax { get; private init; }

    /// <summary>The workload that PostgreSQL runs instead, because this one only changes an option of Graft.</summary>
    internal Workload? Base { get; private init; }

    internal static Workload? Find(string name) => All.FirstOrDefault(each => each.Name == name);

    private Workload WithLease() => new($"{Name}-lease", $"{Title}, lease", RunAsync) { UsesLease = true, Base = this };

    private Workload Optimistic() =>
        new($"{Name}-optimistic", $"{Title}, optimistic", RunAsync) { IsOptimistic = true, Base = this };

    private static async Task InsertAsync(SqlClient client)
    {
        await client.ChangeAsync(CreateInsert(client));
        client.Ledger.AddInserts(1);
    }

    // The transaction is long, so that its begin and commit hardly count.
    private static async Task InsertInTransactionAsync(SqlClient client)
    {
        await client.InTransactionAsync(async () =>
        {
            for (int i = 0; i < InsertsPerTransaction; i++)
            {
                await client.ChangeAsync(CreateInsert(client));
            }
        });
        client.Ledger.AddInserts(InsertsPerTransaction);
    }

    private static Statement CreateInsert(SqlClient client) =>
        new("INSERT INTO events(client, body) VALUES (@a, @b)", client.Id, Filler);

    private static async Task ReadAsync(SqlClient client)
    {
        long id = client.Random.Next(Accounts);
        if (await client.QueryAsync(new("SELECT branch FROM accounts WHERE id = @a", id)) != id % Branches)
        {
            throw new BenchmarkFailedException($"A read of account {id} returned another row.");
        }
    }

    private static async Task ReadOrUpdateAsync(SqlClient client)
    {
        long id = client.Random.Next(Counters);
        if (client.Random.Next(10) > 0)
        {
            await client.QueryAsync(new("SELECT n FROM counters WHERE id = @a", id));
            return;
        }

        await client.ChangeAsync(new("UPDATE counters SET n = n + 1 WHERE id = @a", id));
        client.Ledger.AddIncrement();
    }

    // Reads a row and writes it back, as an ORM does.
    private static async Task IncrementAsync(SqlClient client, long id)
    {
        const string Query = "SELECT n FROM counters WHERE id = @a";
        await client.InTransactionAsync(async () =>
        {
            long n = await client.QueryAsync(new(client.IsPostgres ? $"{Query} FOR UPDATE" : Query, id));
            await client.ChangeAsync(new("UPDATE counters SET n = @a WHERE id = @b", n + 1, id));
        });
        client.Ledger.AddIncrement();
    }

    // All clients update one row. A failed transaction isn't retried, and fails the benchmark.
    private static Task QueueIncrementAsync(SqlClient client) =>
        Task.Run(() =>
        {
            client.RunTransaction(
                new("SELECT n FROM counters WHERE id = 0"),
                new("UPDATE counters SET n = n + 1 WHERE id = 0")
            );
            client.Ledger.AddIncrement();
        });

    private static async Task TransferAsync(SqlClient client)
    {
        (Statement[] statements, long delta) = CreateTransfer(client.Random);
        await client.InTransactionAsync(async () =>
        {
            foreach (Statement statement in statements)
            {
                bool isQuery = statement.Sql.StartsWith("SELECT", StringComparison.Ordinal);
                await (isQuery ? client.QueryAsync(statement) : client.ChangeAsync(statement));
            }
        });
        client.Ledger.AddTransfer(delta);
    }

    private static async Task TransferInBatchAsync(SqlClient client)
    {
        (Statement[] statements, long delta) = CreateTransfer(client.Random);
        await client.RunBatchAsync(statements);
        client.Ledger.AddTransfer(delta);
    }

    private static (Statement[] Statements, long Delta) CreateTransfer(Random random)
    {
        (long account, long teller, long branch) = (random.Next(Accounts), random.Next(Tellers), random.Next(Branches));
        long delta = random.Next(-5000, 5001);
        Statement[] statements =
        [
            new("UPDATE accounts SET balance = balance + @a WHERE id = @b", delta, account),
            new("SELECT balance FROM accounts WHERE id = @a", account),
            new("UPDATE tellers SET balance = balance + @a WHERE id = @b", delta, teller),
            new("UPDATE branches SET balance = balance + @a WHERE id = @b", delta, branch),
            new("INSERT INTO history VALUES (@a, @b, @c, @d, CURRENT_TIMESTAMP)", teller, branch, account, delta),
        ];
        return (statements, delta);
    }

    private static async Task ClaimInTransactionAsync(SqlClient client)
    {
        long job = 0;
        await client.InTransactionAsync(async () =>
        {
            job = await client.QueryAsync(new(NextJob(client)));
            await client.ChangeAsync(new("UPDATE jobs SET state = 1, worker = @a WHERE id = @b", client.Id, job));
        });
        await FinishAsync(client, job);
    }

    private static async Task ClaimInStatementAsync(SqlClient client)
    {
        string claim = $"UPDATE jobs SET state = 1, worker = @a WHERE id = ({NextJob(client)}) RETURNING id";
        await FinishAsync(client, await client.QueryAsync(new(claim, client.Id)));
    }

    private static string NextJob(SqlClient client) =>
        "SELECT id FROM jobs WHERE state = 0 ORDER BY id LIMIT 1"
        + (client.IsPostgres ? " FOR UPDATE SKIP LOCKED" : "");

    private static Task FinishAsync(SqlClient client, long job)
    {
        client.Ledger.AddClaim(job);
        return client.ChangeAsync(new("DELETE FROM jobs WHERE id = @a AND worker = @b", job, client.Id));
    }
}
