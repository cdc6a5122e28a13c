using System.Globalization;

namespace Graft.Supervisor;

/// <summary>The command-line options with which the node starts the supervisor.</summary>
/// <param name="Node">The path of the node's Unix socket.</param>
/// <param name="Run">The run number.</param>
/// <param name="Home">
/// The node's data directory. Remaining processes of the last run with this directory are killed first.
/// </param>
/// <param name="IsWhole">
/// Whether to send all pages of the databases first, because the node does not have them yet.
/// </param>
/// <param name="Databases">The paths of the databases.</param>
/// <param name="Command">The application's executable and arguments.</param>
internal sealed record SupervisorOptions(
    string Node,
    ulong Run,
    string Home,
    bool IsWhole,
    IReadOnlyList<string> Databases,
    string[] Command
)
{
    internal const string Usage =
        "--node SOCKET --run NUMBER --home DIRECTORY [--whole] --database FILE [--database FILE ...] "
        + "-- PROGRAM [ARGUMENTS]";

    internal static SupervisorOptions Parse(string[] arguments)
    {
        int end = Array.IndexOf(arguments, "--");
        if (end < 0 || end == arguments.Length - 1)
        {
            throw new FormatException("Missing application command. Put it after --.");
        }

        var named = new Dictionary<string, string>(StringComparer.Ordinal);
        var databases = new List<string>();
        bool isWhole = false;
        for (int index = 0; index < end; index++)
        {
            string name = arguments[index];
            if (name == "--whole")
            {
                isWhole = true;
            }
            else if (name is not ("--node" or "--run" or "--home" or "--database") || ++index == end)
            {
                throw new FormatException($"Argument '{name}' is unknown or has no value.");
            }
            else if (name == "--database")
            {
                databases.Add(arguments[index]);
            }
            else
            {
                named[name] = arguments[index];
            }
        }

        return
            databases.Count is > 0 and <= byte.MaxValue
            && named.TryGetValue("--node", out string? node)
            && named.TryGetValue("--home", out string? home)
            && ulong.TryParse(named.GetValueOrDefault("--run"), CultureInfo.InvariantCulture, out ulong run)
            ? new SupervisorOptions(node, run, home, isWhole, databases, arguments[(end + 1)..])
            : throw new FormatException(
                "--node, --run (a number), --home and 1 to 255 --database options are required."
            );
    }
}
