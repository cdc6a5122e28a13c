using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using Graft.Testing;

namespace Graft.Architecture.Tests;

/// <summary>The repository layout and the assemblies built from its projects.</summary>
internal static class Repository
{
    /// <summary>The projects that each project may use, as shown in ARCHITECTURE.md.</summary>
    internal static readonly SortedDictionary<string, string[]> Arrows = new(StringComparer.Ordinal)
    {
        ["Graft.Consensus"] = [],
        ["Graft.Storage"] = ["Graft.Consensus"],
        ["Graft.Network"] = ["Graft.Consensus"],
        ["Graft"] = ["Graft.Network", "Graft.Storage", "Graft.Consensus"],
        ["Graft.Archive"] =
        [
            "Graft.Sqlite",
            "Graft.Pages",
            "Graft.Sql",
            "Graft",
            "Graft.Network",
            "Graft.Storage",
            "Graft.Consensus",
        ],
        ["Graft.AspNetCore"] = ["Graft", "Graft.Network", "Graft.Storage", "Graft.Consensus"],
        ["Graft.Client"] = ["Graft.Network", "Graft.Consensus"],
        ["Graft.Console"] = [],
        ["Graft.Coordination"] = ["Graft", "Graft.Client", "Graft.Network", "Graft.Storage", "Graft.Consensus"],
        ["Graft.DataProtection"] =
        [
            "Graft.Coordination",
            "Graft",
            "Graft.Client",
            "Graft.Network",
            "Graft.Storage",
            "Graft.Consensus",
        ],
        ["Graft.Grpc"] = ["Graft", "Graft.Network", "Graft.Storage", "Graft.Consensus"],
        ["Graft.Run.Files"] = ["Graft", "Graft.Pages", "Graft.Network", "Graft.Storage", "Graft.Consensus"],
        ["Graft.Run"] =
        [
            "Graft.Run.Files",
            "Graft.Server",
            "Graft.Run.Supervisor",
            "Graft.Archive",
            "Graft.Console",
            "Graft.Grpc",
            "Graft.Sqlite",
            "Graft.Pages",
            "Graft.Sql",
            "Graft",
            "Graft.Network",
            "Graft.Storage",
            "Graft.Consensus",
        ],
        ["Graft.Simulation"] = ["Graft.Storage", "Graft.Consensus"],
        ["Graft.Simulation.Nodes"] =
        [
            "Graft.Simulation",
            "Graft",
            "Graft.Client",
            "Graft.Network",
            "Graft.Storage",
            "Graft.Consensus",
        ],
        ["Graft.Pages"] = ["Graft.Storage", "Graft.Consensus"],
        ["Graft.Sqlite"] = ["Graft.Pages", "Graft.Sql", "Graft", "Graft.Network", "Graft.Storage", "Graft.Consensus"],
        ["Graft.Server"] =
        [
            "Graft.Archive",
            "Graft.Console",
            "Graft.Grpc",
            "Graft.Sqlite",
            "Graft.Pages",
            "Graft.Sql",
            "Graft",
            "Graft.Network",
            "Graft.Storage",
            "Graft.Consensus",
        ],
        ["Graft.Run.Supervisor"] = [],
        ["Graft.TestServer"] =
        [
            "Graft.Server",
            "Graft.Archive",
            "Graft.Console",
            "Graft.Grpc",
            "Graft.Sqlite",
            "Graft.Pages",
            "Graft.Sql",
            "Graft",
            "Graft.Network",
            "Graft.Storage",
            "Graft.Consensus",
        ],
        ["Graft.Sql"] = ["Graft.Network", "Graft.Consensus"],
        ["Graft.Data.Core"] = ["Graft.Client", "Graft.Sql", "Graft.Network", "Graft.Consensus"],
        ["Graft.Data"] = ["Graft.Data.Core", "Graft.Client", "Graft.Sql", "Graft.Network", "Graft.Consensus"],
        ["Graft.EntityFrameworkCore"] =
        [
            "Graft.Data.Core",
            "Graft.Client",
            "Graft.Sql",
            "Graft.Network",
            "Graft.Consensus",
        ],
        ["Graft.Cli"] =
        [
            "Graft.Run",
            "Graft.Run.Files",
            "Graft.Run.Supervisor",
            "Graft.Server",
            "Graft.Archive",
            "Graft.Grpc",
            "Graft.Client",
            "Graft.Sqlite",
            "Graft.Pages",
            "Graft.Sql",
            "Graft",
            "Graft.Network",
            "Graft.Storage",
            "Graft.Consensus",
        ],
    };

    /// <summary>
    /// Each project's folders from the lowest layer to the highest. A file may use types from its own folder and from
    /// earlier ones. "." is the folder of the project file.
    /// </summary>
    internal static readonly SortedDictionary<string, string[]> Folders = new(StringComparer.Ordinal)
    {
        ["Graft.Consensus"] =
        [
            ".",
            "Log",
            "Quorums",
            "Membership",
            "Durability",
            "Messages",
            "Elections",
            "Reads",
            "Transfers",
            "Replication",
            "Core",
            "Invariants",
        ],
        ["Graft.Storage"] = ["Disks/Systems", "Disks", ".", "Log", "Snapshots", "Restore", "Tools", "Writer"],
        ["Graft.Network"] =
        [
            ".",
            "Text",
            "Contracts",
            "Authentication",
            "Hello",
            "Transport",
            "Wire",
            "Handshake",
            "Calls",
            "Snapshots",
            "Protocol",
            "Endpoints",
            "Memory",
            "Sockets",
        ],
        ["Graft"] =
        [
            ".",
            "Text",
            "Errors",
            "Status",
            "Health",
            "Scheduling",
            "Telemetry",
            "Disk",
            "Contracts",
            "StateMachines",
            "Executing",
            "Digests",
            "Entries",
            "Requests",
            "State",
            "Applying",
            "Pipeline",
            "Groups",
            "Writes",
            "Guards",
            "Runtime",
            "Backups",
            "Network",
            "Monitoring",
            "Members",
            "Node",
            "External",
            "Typed",
            "Hosting",
        ],
        ["Graft.Archive"] =
        [
            ".",
            "Names",
            "Stores",
            "Blobs",
            "Buckets",
            "Objects",
            "Log",
            "Bases",
            "Catalog",
            "Restoring",
            "Uploading",
        ],
        ["Graft.Client"] = ["."],
        ["Graft.Coordination"] =
        [
            ".",
            "Machine",
            "Locks/State",
            "Maps/State",
            "Scheduling/State",
            "Hosting",
            "Leading",
            "Locks",
            "Maps",
            "Caching",
            "Settings",
            "Scheduling",
        ],
        ["Graft.Data.Core"] = ["Text", "Failures", "Settings", "Values", "Calls", "Results", "."],
        ["Graft.DataProtection"] = ["."],
        ["Graft.EntityFrameworkCore"] = ["."],
        ["Graft.Grpc"] = ["Failures", "Serving", "Calling", "."],
        ["Graft.Server"] =
        [
            "Requests",
            "Responses",
            "Telemetry",
            "Archiving",
            "Settings",
            "Memory",
            "Authentication",
            "Connections",
            "Database",
            "Http",
            "Sessions",
            "Queue",
            "Changes",
            "Cluster",
            "Health",
            "Api",
            "Hrana",
            "Drivers",
            "Rpc",
            "Console",
            "Bootstrap",
            "Hosting",
        ],
        ["Graft.Cli"] =
        [
            "Text",
            "Failures",
            "Output",
            "Configuration",
            "Parsing",
            "Cluster",
            "Calls",
            "Authentication",
            "Files",
            "Rendering",
            "Programs",
            "Archives",
            "Nodes",
            "Imports",
            "Bench",
            "Diagnosis",
            "Shell",
            "Demo",
            "Trial",
            "Verbs",
            ".",
        ],
        ["Graft.Run.Files"] = ["Contracts", "Commands", "Catalog", "Views", "Legacy", "Tree", ".", "Writing", "Sync"],
        ["Graft.Pages"] =
        [
            ".",
            "Files",
            "Deltas",
            "Overlays",
            "Formats",
            "Storage",
            "Journal",
            "Versions",
            "Writing",
            "Maintenance",
            "Store",
        ],
        ["Graft.Run"] = ["Forwarding", "Links", "Health", "Directories", "Running", "Commands", "Backups", "."],
        ["Graft.Simulation"] = ["Core", "Disks", "Storage"],
        ["Graft.Run.Supervisor"] = ["Protocol", "Commits", "Kernel", "Files", "Writes", "Processes", "."],
        ["Graft.Simulation.Nodes"] =
        [
            "Loop",
            "Machines",
            "Network",
            "Cluster",
            "Clients",
            "Faults",
            "Checks",
            "Hosting",
            "Scenarios",
            "World",
        ],
        ["Graft.Sql"] =
        [
            "Values",
            "Syntax",
            "TimeZones",
            "Accounts",
            "Results",
            "Commands",
            "Calls",
            "Connections",
            "Drivers",
            "Changes",
        ],
        ["Graft.Sqlite"] =
        [
            "Files",
            "Native",
            "Engines",
            "Failures",
            "Activity",
            "Vfs",
            "Schema",
            "Metering",
            "Vectors",
            "Functions",
            "Connections",
            "PageVfs",
            "Access",
            "Statements",
            "Determinism",
            "RowIds",
            "Effects",
            "Capture",
            "Writer",
            "Proposing",
            "Exports",
            "Integrity",
            "Encodings",
            "Queries",
            "Subscriptions",
            "Snapshots",
            "Loading",
            "Undo",
            "Upgrades",
            "Applying",
            "Executing",
            "Transactions",
            "Replicas",
            "StatementReplication",
            "EffectsReplication",
            ".",
            "Settings",
            "Databases",
        ],
    };

    internal static string Root => SourceTree.Root;

    /// <summary>
    /// Returns the projects that a project may reference. An unlisted project may reference no Graft project.
    /// </summary>
    internal static string[] SeenBy(string project) => Arrows.TryGetValue(project, out string[]? seen) ? seen : [];

    /// <summary>
    /// Returns the namespace of a project's types. Projects that were split off or renamed keep their namespace.
    /// </summary>
    internal static string NamespaceOf(string project) =>
        project switch
        {
            "Graft.Sql" => "Graft.Sqlite",
            "Graft.Data.Core" => "Graft.Data",
            "Graft.Console" => "Graft.Pages",
            _ => project,
        };

    /// <summary>Returns the names of the projects under src, ignoring folders without a project file.</summary>
    internal static IEnumerable<string> Projects() =>
        Directory
            .EnumerateDirectories(Path.Combine(Root, "src"))
            .SelectMany(Directory.EnumerateDirectories)
            .Where(folder => File.Exists(Path.Combine(folder, $"{Path.GetFileName(folder)}.csproj")))
            .Select(folder => Path.GetFileName(folder))
            .Order(StringComparer.Ordinal);

    /// <summary>
    /// Returns the files with the given suffix under a repository folder, in a stable order and excluding build output.
    /// </summary>
    internal static IEnumerable<string> Sources(string folder, string ending)
    {
        string top = Path.Combine(Root, folder);
        return Directory.Exists(top)
            ? Directory
                .EnumerateFiles(top, $"*{ending}", SearchOption.AllDirectories)
                .Where(path => !IsBuildOutput(Path.GetRelativePath(top, path)))
                .Order(StringComparer.Ordinal)
            : [];
    }

    /// <summary>
    /// Fails if there are findings, and lists all of them, one per line, so that none is lost to truncation.
    /// </summary>
    internal static void AssertNone(IEnumerable<string> findings)
    {
        string[] found = [.. findings];
        Assert.True(found.Length == 0, string.Join('\n', found));
    }

    internal static string Relative(string path) => Path.GetRelativePath(Root, path).Replace('\\', '/');

    /// <summary>Opens the assembly built with the same configuration as this test.</summary>
    internal static PEReader OpenAssembly(string project) => new(OpenBuilt(project, "dll"));

    /// <summary>Opens the debug symbols of the same build, which map each method to its source file and line.</summary>
    internal static MetadataReaderProvider OpenSymbols(string project) =>
        MetadataReaderProvider.FromPortablePdbStream(OpenBuilt(project, "pdb"));

    internal static IEnumerable<string> ReferencedAssemblies(MetadataReader metadata) =>
        metadata.AssemblyReferences.Select(handle => metadata.GetString(metadata.GetAssemblyReference(handle).Name));

    private static FileStream OpenBuilt(string project, string ending)
    {
        string configuration = new DirectoryInfo(AppContext.BaseDirectory.TrimEnd(Path.DirectorySeparatorChar)).Name;
        string path = Path.Combine(ArtifactsBin(), project, configuration, $"{project}.{ending}");
        Assert.True(File.Exists(path), $"{project} is in the tree and has not been built: {path}");
        return File.OpenRead(path);
    }

    // The test runs from <artifacts>/bin/<project>/<configuration>, so the other projects' output is two levels up.
    private static string ArtifactsBin() => Path.GetFullPath(Path.Combine(AppContext.BaseDirectory, "..", ".."));

    private static bool IsBuildOutput(string relative) =>
        relative.Split('/', '\\').Any(part => part is "bin" or "obj" or "artifacts");
}
