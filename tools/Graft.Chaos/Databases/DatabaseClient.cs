using System.Globalization;
using Graft.Consensus;

namespace Graft.Chaos;

/// <summary>Issues one operation at a time and records each in the history.</summary>
/// <param name="name">The client's name in the history.</param>
/// <param name="database">The connection to the cluster.</param>
/// <param name="history">Records requests and results.</param>
/// <param name="counter">Generates values that are unique across all clients.</param>
/// <param name="random">The client's own random source.</param>
internal sealed class DatabaseClient(
    string name,
    IDatabase database,
    History history,
    ValueCounter counter,
    SeededRandom random
) : IDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMilliseconds(200);

    public void Dispose() => database.Dispose();

    internal async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            Operation made = await MakeAsync();
            await Task.Delay(made.Outcome == Operation.Ok ? Pause : PauseAfterFailure, CancellationToken.None);
        }
    }

    /// <summary>Retries a read until it succeeds.</summary>
    /// <returns>The read, or null on timeout.</returns>
    internal async Task<Operation?> InsistAsync(string kind, string key, string sql, CancellationToken timeout)
    {
        while (!timeout.IsCancellationRequested)
        {
            if (await ReadAsync(kind, key, sql) is { Outcome: Operation.Ok } read)
            {
                return read;
            }

            await Task.Delay(PauseAfterFailure, CancellationToken.None);
        }

        return null;
    }

    private Task<Operation> MakeAsync()
    {
        long value = counter.Next();
        long place = value / DatabaseSchema.PerKey;
        string register = string.Create(CultureInfo.InvariantCulture, $"r{place}-{random.Next(1, 3)}");
        string list = string.Create(CultureInfo.InvariantCulture, $"l{place}");
        string mutex = string.Create(CultureInfo.InvariantCulture, $"k{place}");
        return random.Next(0, 9) switch
        {
            0 or 1 => WriteAsync("write", register, value, [DatabaseSchema.Write(register, value)]),
            2 or 3 => ReadAsync("read", register, DatabaseSchema.Read(register)),
            4 => WriteAsync("append", list, value, [DatabaseSchema.Append(list, value)]),
            5 => ReadAsync("items", list, DatabaseSchema.ReadList(list)),
            6 => TransferAsync(value),
            7 => ReadAsync("balances", "accounts", DatabaseSchema.ReadBalances),
            8 => WriteAsync("take", mutex, value, [DatabaseSchema.Take(mutex, value)]),

            // Other clients compete for the same slot.
            _ => WriteAsync("add", DatabaseSchema.Claims, value, [DatabaseSchema.Claim(value / 10, value)]),
        };
    }

    private Task<Operation> TransferAsync(long value)
    {
        int source = random.Next(1, DatabaseSchema.Accounts);
        int target = 1 + ((source + random.Next(0, DatabaseSchema.Accounts - 2)) % DatabaseSchema.Accounts);
        return WriteAsync(
            "add",
            DatabaseSchema.Transfers,
            value,
            DatabaseSchema.Transfer(value, source, target, random.Next(1, 100))
        );
    }

    private async Task<Operation> WriteAsync(string kind, string key, long value, IReadOnlyList<string> sql)
    {
        var begun = new Operation
        {
            Client = name,
            Kind = kind,
            Key = key,
            Value = value,
            Begin = History.Now,
        };
        history.Begin(begun);
        Answer answer = await database.WriteAsync(sql);
        Operation made = begun with
        {
            End = History.Now,
            Outcome = answer.Outcome,
            Why = answer.Why.Length > 0 ? answer.Why : null,
            Result = answer.Values.Count > 0 ? answer.Numbers : null,
            Index = answer.Index,
        };
        history.Add(made);
        return made;
    }

    private async Task<Operation> ReadAsync(string kind, string key, string sql)
    {
        long begin = History.Now;
        Answer answer = await database.ReadAsync(sql);
        var made = new Operation
        {
            Client = name,
            Kind = kind,
            Key = key,
            Begin = begin,
            End = History.Now,
            Outcome = answer.Outcome == Operation.Ok ? Operation.Ok : Operation.Failed,
            Why = answer.Why.Length > 0 ? answer.Why : null,
            Result = answer.Outcome == Operation.Ok ? answer.Numbers : null,
            Index = answer.Index,
        };
        history.Add(made);
        return made;
    }
}
