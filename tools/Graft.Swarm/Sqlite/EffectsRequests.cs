using System.Globalization;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>
/// Adds the switch to effects replication to a workload, and the requests on which other systems that replicate pages
/// have failed: large transactions, and rollbacks of changed pages.
/// </summary>
/// <param name="start">When the cluster switches.</param>
/// <param name="draw">Generates the workload's own commands.</param>
internal sealed class EffectsRequests(EffectsStart start, Func<SeededRandom, ReadOnlyMemory<byte>> draw)
{
    private const int SwitchAfterMax = 150;

    // The switch is repeated, because it can be lost, and is rejected under old SQL rules.
    private const int SwitchEach = 30;
    private const int SwitchAttempts = 8;

    private const string Table = "CREATE TABLE IF NOT EXISTS large(id INTEGER PRIMARY KEY, body)";
    private const string Failure = "INSERT INTO large VALUES ('not a rowid', 0)";

    // Exceeds SQLite's page cache, so that the changed pages are written before the rollback.
    private const string Spill = "REPLACE INTO large VALUES (9, zeroblob(17000000))";

    private int _drawn;
    private int _firstSwitch;
    private bool _hasSpilled;

    internal ReadOnlyMemory<byte> Draw(SeededRandom random)
    {
        if (_drawn++ == 0)
        {
            _firstSwitch = random.Next(1, SwitchAfterMax);
        }

        int since = _drawn - _firstSwitch;
        if (
            start == EffectsStart.UnderLoad
            && since is >= 0 and < SwitchEach * SwitchAttempts
            && since % SwitchEach == 0
        )
        {
            return SqliteSubject.Switch(onlyIfNew: false);
        }

        // Once, because it is slow. Under statement replication it would also fill a simulated disk's memory.
        if (start == EffectsStart.AtCreation && !_hasSpilled && random.Chance(5))
        {
            _hasSpilled = true;
            return RolledBack(random, Spill);
        }

        return random.Next(0, 99) switch
        {
            < 4 => Request(Table, Change(random), Change(random)),
            < 7 => RolledBack(random, Change(random)),
            _ => DrawForBothModes(random),
        };
    }

    // The results are compared with those of statement replication, which has no temporary tables. The input layer
    // compares temporary tables with plain SQLite's.
    private ReadOnlyMemory<byte> DrawForBothModes(SeededRandom random)
    {
        ReadOnlyMemory<byte> command;
        do
        {
            command = draw(random);
        } while (command.Span.IndexOf("CREATE TEMP "u8) >= 0);
        return command;
    }

    // A single request can't use savepoints: those statements would fail, and the change between them would commit.
    private static byte[] RolledBack(SeededRandom random, string change) =>
        random.Next(0, 2) switch
        {
            0 => Request(Table, "BEGIN", change, "ROLLBACK"),
            1 => Request(Table, "BEGIN", change, "ROLLBACK", Change(random)),
            _ => SqlWire.Encode(new SqlRequest(Statements(Table, change, Failure)) { AllOrNothing = true }),
        };

    // Grows the file, or frees pages that later requests reuse.
    private static string Change(SeededRandom random) =>
        random.Chance(300)
            ? string.Create(CultureInfo.InvariantCulture, $"DELETE FROM large WHERE id = {random.Next(1, 2)}")
            : string.Create(
                CultureInfo.InvariantCulture,
                $"REPLACE INTO large VALUES ({random.Next(1, 2)}, randomblob({random.Next(1, 60_000)}))"
            );

    private static byte[] Request(params string[] sql) => SqlWire.Encode(new SqlRequest(Statements(sql)));

    private static SqlStatement[] Statements(params string[] sql) =>
        Array.ConvertAll(sql, static each => new SqlStatement(each));
}
