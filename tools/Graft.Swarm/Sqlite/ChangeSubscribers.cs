using System.Globalization;
using Graft.Consensus;
using Graft.Simulation.Nodes;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>
/// A simulated workload of subscribers to row changes, who move between nodes while faults are injected.
/// </summary>
/// <remarks>
/// Writes increment a counter, so each update's old value must be the previous update's new value. That fails if a
/// change is missing, repeated, reordered, rolled back or from another history. Each client resumes from a position
/// that any earlier client has reached.
/// </remarks>
internal sealed class ChangeSubscribers
{
    private const string Increment = "UPDATE counter SET n=n+1";

    private static readonly ChangeRetention Retention = new(TimeSpan.FromHours(1), 256 << 10);

    // The counter at each position that a subscriber has reached, and those positions in the order of discovery.
    private readonly Dictionary<long, long> _counters = [];
    private readonly List<long> _positions = [];

    internal static ReadOnlyMemory<byte> Schema { get; } =
        Request(
            "CREATE TABLE counter(n, padding); INSERT INTO counter VALUES (0, NULL);"
                + "CREATE TABLE other(id INTEGER PRIMARY KEY, body)"
        );

    internal static ReadOnlyMemory<byte> TurnOn { get; } = SqlWire.EncodeChangeRetention(Retention);

    /// <summary>The number of updates that subscribers have checked.</summary>
    internal int Delivered { get; private set; }

    /// <summary>Generates a write.</summary>
    internal static ReadOnlyMemory<byte> Draw(SeededRandom random) =>
        random.Next(0, 99) switch
        {
            < 50 => Request(Increment),
            < 58 => Request($"{Increment}; REPLACE INTO other VALUES (1, 0); {Increment}"),
            < 66 => Request($"{Increment}; BEGIN; {Increment}; ROLLBACK; {Increment}"),
            < 70 => Request($"BEGIN; {Increment}; ROLLBACK"),

            // A transaction of several parts.
            < 72 => Request($"{Increment}, padding=zeroblob(40000); {Increment}, padding=NULL"),
            < 73 => Request("VACUUM"),

            // Too large for the retention, and therefore a reset.
            < 74 => Request($"{Increment}, padding=zeroblob(70000); {Increment}, padding=NULL"),
            _ => Request(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"REPLACE INTO other VALUES (1, zeroblob({random.Next(1, 9000)}))"
                )
            ),
        };

    /// <summary>Generates a query.</summary>
    internal static ReadOnlyMemory<byte> DrawQuery(SeededRandom _) =>
        SqlWire.Encode(new SqlQuery([new SqlStatement("SELECT n FROM counter")]));

    /// <summary>Reads a few pages, and continues after each failed call.</summary>
    internal async Task RunAsync(MultiStepClient client)
    {
        SeededRandom random = client.Random;
        long? from = DrawPosition(random);
        long? counter = from is { } position ? _counters[position] : null;
        await using var subscription = new ChangeSubscription(
            new ChangeStreamOptions
            {
                From = from,
                Tables = random.Chance(700) ? ["counter"] : [],
                IncludeRows = true,
            },
            async (query, consistency, _, _) => (await client.AskAsync(query, consistency)).Result.Answer
        );
        for (int pages = random.Next(1, 6); pages > 0; pages--)
        {
            try
            {
                TimeSpan wait = random.Next(TimeSpan.Zero, TimeSpan.FromMilliseconds(300));
                foreach (RowChange change in await subscription.NextAsync(wait, CancellationToken.None))
                {
                    counter = Follow(change, counter);
                }

                if (subscription is { IsInTransaction: false, Position: { } reached })
                {
                    Record(reached, counter);
                }
            }
            catch (ChangeStreamException refused)
            {
                client.Mark($"Changes{refused.Error}");
                return;
            }
            catch (GraftException)
            {
                client.Mark("ChangesInterrupted");
            }
        }
    }

    private static byte[] Request(string sql) => SqlWire.Encode(new SqlRequest([new SqlStatement(sql)]));

    private long? DrawPosition(SeededRandom random) =>
        _positions.Count == 0 || random.Chance(100) ? null
        : random.Chance(200) ? _positions[random.Next(0, _positions.Count - 1)]
        : _positions[^1];

    private long? Follow(RowChange change, long? counter)
    {
        switch (change)
        {
            case { Kind: RowChangeKind.Reset }:
                return null;
            case { Kind: RowChangeKind.Commit }:
                Record(change.Position, counter);
                return counter;
            case { Kind: RowChangeKind.Row, Table: "counter" }:
                return change.After![0].Integer;
            case { Kind: RowChangeKind.Update, Table: "counter" }:
                Require(change.Before![0].Integer, counter, change.Position);
                Delivered++;
                return change.After![0].Integer;
            default:
                return counter;
        }
    }

    private void Record(long position, long? counter)
    {
        if (_counters.TryAdd(position, counter ?? -1))
        {
            _positions.Add(position);
        }

        Require(_counters[position], counter, position);
    }

    private static void Require(long expected, long? counter, long position)
    {
        if (expected != counter)
        {
            throw new InvalidOperationException(
                $"a subscriber sees every change exactly once and in order: the counter is {expected} at position "
                    + $"{position}, but the subscriber has {counter}"
            );
        }
    }
}
