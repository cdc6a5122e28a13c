using System.Runtime.CompilerServices;

namespace Graft.Testing;

/// <summary>Keeps the caller's Graft settings away from the tests and from the processes that they start.</summary>
/// <remarks>
/// A developer's <c>GRAFT_CLUSTER</c> and token could otherwise direct a test's writes to a real cluster. A test that
/// needs a setting passes it to its own process.
/// </remarks>
internal static class CallerSettings
{
    // The tests' own variables start with GRAFT_ too, so these are listed. CallerSettingsTests compares them with src.
    private static readonly string[] GraftNames = (
        "ADVERTISE ALLOW_ANONYMOUS ALLOW_HOST ALLOW_NO_TLS ALLOW_ORIGIN ALLOW_PLAIN ARCHIVE ARCHIVE_DAYS ARCHIVE_KEY "
        + "CA CERT CLUSTER COLOR CONFIG CONTEXT DATA DATABASE DATABASE_DOMAIN "
        + "ELECTION_TIMEOUT EXTENSION FOREIGN_KEYS FSM FSM_PROTOCOL HISTORY "
        + "KEY LEADER_PRIORITY LISTEN LOG_FORMAT LOG_LEVEL MEMORY NAME NEW_PASSWORD NODE_NAME NO_INPUT OUTPUT PAGER "
        + "PASSWORD PASSWORD_FILE REPLICATION REQUIRE_CERT RQLITE_TYPING RUN_TRACE SECRET_FILE SQLITE "
        + "STOP_DELAY TIMEOUT TIME_ZONE TLS TOKEN TOKEN_FILE TRUST_PROXY UI UI_DIR USER WEBHOOK_HOST"
    ).Split(' ');

    private static readonly string[] TerminalNames = ["NO_COLOR", "CLICOLOR_FORCE", "PAGER", "EDITOR", "VISUAL"];

    // The configuration section of an embedded node, storage credentials, and telemetry exporters.
    private static readonly string[] Prefixes = ["Graft__", "Graft:", "AWS_", "AZURE_", "OTEL_"];

    [ModuleInitializer]
    internal static void Remove()
    {
        foreach (string name in Environment.GetEnvironmentVariables().Keys.Cast<string>().Where(IsSetting))
        {
            Environment.SetEnvironmentVariable(name, null);
        }

        // The defaults are files in the home directory and in /etc/graft. Build tools need the real home directory.
        Environment.SetEnvironmentVariable("GRAFT_CONFIG", "none");
        Environment.SetEnvironmentVariable("GRAFT_HISTORY", "off");
    }

    /// <summary>Whether an environment variable configures the product. Windows ignores the case of names.</summary>
    internal static bool IsSetting(string name) =>
        name.ToUpperInvariant() switch
        {
            // NoSearch sets these variables, possibly in an earlier module initializer.
            "AWS_EC2_METADATA_DISABLED" or "AZURE_POD_IDENTITY_AUTHORITY_HOST" => false,
            var upper => TerminalNames.Contains(upper, StringComparer.Ordinal)
                || Array.Exists(GraftNames, each => upper == $"GRAFT_{each}")
                || Array.Exists(Prefixes, prefix => upper.StartsWith(prefix, StringComparison.OrdinalIgnoreCase)),
        };
}
