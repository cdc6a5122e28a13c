using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Computes an engine's fingerprint, which includes the results of test calculations on this machine.
/// </summary>
/// <remarks>The probe can't detect every difference. Digest comparison is the second line of defense.</remarks>
internal static class FingerprintProbe
{
    // Conversions between REAL and text depend on the processor's long double, and functions on the system's math
    // library.
    private const string Probe = """
        WITH RECURSIVE n(i) AS (SELECT -40 UNION ALL SELECT i + 1 FROM n WHERE i < 40),
          v(x) AS (SELECT 1.1 * i * i * i / 7.0 FROM n UNION ALL SELECT 3.0e-5 * i / 11.0 FROM n
            UNION ALL SELECT 9.87654321e15 * i FROM n)
        SELECT group_concat(x || ' ' || printf('%.17g %e %.3f', x, x, x) || ' ' || round(x, 2)
            || ' ' || CAST(CAST(x AS TEXT) AS REAL) || ' ' || CAST(x AS INTEGER), ';')
          || (SELECT group_concat(datetime(2440587.5 + i * 1234.56789)
            || strftime('%f %s %J', i * 86400.123, 'unixepoch'), ';') FROM n)
          || (SELECT group_concat(CAST('1' || substr('0000000000000000', 1, i % 17) || '.' || i
            || 'e' || (i - 20) AS REAL), ';') FROM n WHERE i > 0)
        FROM v
        """;

    /// <summary>Computes the fingerprint of an engine.</summary>
    /// <param name="library">The SQLite library.</param>
    /// <param name="foreignKeys">The cluster's foreign key setting.</param>
    /// <param name="rules">
    /// The SQL rule set. The description doesn't mention rule set 1, to match the release that had only that set.
    /// </param>
    internal static Fingerprint Of(SqliteLibrary library, bool foreignKeys, SqlRules rules)
    {
        var text = new StringBuilder();
        text.Append(library.SourceId).Append('\n');
        text.AppendJoin('\n', library.CompileOptions.Select(option => Normalize(option, rules))).Append('\n');
        text.Append(FixedSettings.Pragmas).Append('\n');
        IEnumerable<string> limits = FixedSettings
            .LimitsOf(rules)
            .Select(static limit => string.Create(CultureInfo.InvariantCulture, $"{limit.Limit}={limit.Value}"));
        text.AppendJoin('\n', limits).Append('\n');
        text.Append(rules.NameFor(library)).Append('\n');
        text.Append(foreignKeys ? "foreign keys\n" : "no foreign keys\n");
        using (
            SqliteConnection memory = SqliteConnection.Open(
                library,
                ":memory:",
                OpenFlags.ReadWrite | OpenFlags.Create | OpenFlags.NoMutex,
                vfs: null
            )
        )
        {
            text.Append(memory.Scalar(Probe));
        }

        byte[] hash = SHA256.HashData(Encoding.UTF8.GetBytes(text.ToString()));
        string set = rules == RuleSets.First ? "" : $", {RuleSetLabel.Of(rules.Number)}";
        string keys = foreignKeys ? Fingerprint.KeysEnforced : Fingerprint.KeysNotEnforced;
        return new Fingerprint(
            Convert.ToHexStringLower(hash.AsSpan(0, hash.Length / 2)),
            $"SQLite {library.Version}{set}, {keys}, fingerprint {Convert.ToHexStringLower(hash.AsSpan(0, 4))}"
        );
    }

    /// <summary>
    /// Replaces an option that only selects a platform's synchronization primitives with its value on Linux, because it
    /// doesn't affect results. The fingerprints of released rule sets can't change.
    /// </summary>
    internal static string Normalize(string option, SqlRules rules) =>
        option switch
        {
            _ when rules.Number < RuleSets.Fifth.Number => option,
            "ATOMIC_INTRINSICS=0" => "ATOMIC_INTRINSICS=1",
            "MUTEX_W32" => "MUTEX_PTHREADS",
            _ => option,
        };
}
