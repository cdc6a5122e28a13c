using System.Globalization;
using System.Runtime.InteropServices;
using Graft.Run.Supervisor;
using Graft.Testing;

namespace Graft.Run.Tests;

public sealed class PathClaimsTests : IDisposable
{
    private readonly string _folder = PhysicalPath.Resolve(Directory.CreateTempSubdirectory("graft-claims-").FullName);

    private delegate int Duplicate(int descriptor);

    private delegate int Flock(int descriptor, int operation);

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("--files site", "--database site/db/é.db")]
    [InlineData("--files site", "--files site/a/media")]
    [InlineData("--files site", "--data site/a/node")]
    [InlineData("--files site", "--files site")]
    [InlineData("--files site", "--data site")]
    [InlineData("--database site/app.db", "--database site/app.db")]
    public void A_path_in_a_replicated_path_is_refused_in_both_orders_even_if_missing(string outer, string inner)
    {
        AssertConflict(outer, inner);
        Assert.Empty(Directory.GetFileSystemEntries(_folder));

        Directory.CreateDirectory(PathOf("site/a/media"));
        AssertConflict(outer, inner);
    }

    [Theory]
    [InlineData("--files site", "--files site2 --database site.db --data sit")]
    [InlineData("--database app.db", "--database app.db2 --files media")]
    [InlineData("--data node", "--data node/second --database node/app.db")]
    [InlineData("--files site --database site/app.db --data site/node", "--data two --database two/app.db")]
    public void Siblings_nested_data_directories_and_a_nodes_own_nested_paths_are_accepted(string one, string other)
    {
        Directory.CreateDirectory(PathOf("site"));
        foreach ((string first, string second) in new[] { (one, other), (other, one) })
        {
            using PathClaims running = Claim(first);
            Assert.Null(Record.Exception(() => Claim(second).Dispose()));
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_path_is_claimed_until_the_claim_is_disposed_even_before_its_directory_exists(bool isNetwork)
    {
        using (Claim("--database data/app.db", isNetwork))
        {
            AssertRefused("--database data/app.db", isNetwork);
            Directory.CreateDirectory(PathOf("data"));
            AssertRefused("--database data/app.db", isNetwork);
        }

        using PathClaims successor = Claim("--database data/app.db", isNetwork);
        Assert.Equal(isNetwork ? [PathOf($"data/{PathClaims.LockFileName}")] : [], Directory.GetFiles(PathOf("data")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Nodes_can_have_different_databases_in_one_directory(bool isNetwork)
    {
        using PathClaims first = Claim("--database one.db --database n1/app.db", isNetwork);

        // A refused node keeps none of its paths.
        AssertRefused("--database two.db --database one.db", isNetwork);

        using PathClaims second = Claim("--database two.db --database n2/app.db", isNetwork);
    }

    [Fact]
    public void On_SMB_a_claim_needs_no_lock_on_the_server()
    {
        using PathClaims first = Claim("--database app.db", isNetwork: true, type: SharedFileSystems.Smb);

        Assert.Empty(Directory.GetFiles(_folder));
        Assert.Throws<IOException>(() => Claim("--database app.db", isNetwork: true, type: SharedFileSystems.Smb));
    }

    [Fact]
    public void A_claim_covers_symbolic_links_and_outlasts_the_directory()
    {
        Directory.CreateDirectory(PathOf("data"));
        using PathClaims first = Claim("--database data/app.db");
        File.CreateSymbolicLink(PathOf("link.db"), "data/app.db");

        Directory.Delete(PathOf("data"));
        Directory.CreateDirectory(PathOf("data"));

        AssertRefused("--database link.db");
        AssertRefused("--files data");
    }

    [Fact]
    public void A_replicated_directory_covers_the_mounts_inside_it()
    {
        AssertConflict("--files site", "--data site/volume/node", mount: "site/volume");

        // A mount that hides the directory, in another namespace, has other files.
        using PathClaims host = Claim("--files site");
        using PathClaims container = Claim("--files site/media", mount: "site");
        using PathClaims neighbor = Claim("--files site/media", mount: "site");
    }

    [Theory]
    [InlineData("site", "", true)]
    [InlineData("site/a/node", "", true)]
    [InlineData("link/node", "", true)]
    [InlineData("site/a/node", " --exclude *.log --exclude /node", true)]
    [InlineData("site/a/node", " --exclude identity", true)]
    [InlineData("site/a/node", " --exclude a/node/[!l]*", true)]
    [InlineData("site/a/node", " --exclude a/node/*/", true)]
    [InlineData("site/a/node", " --exclude node/ --exclude !log", true)]
    [InlineData("site/a/node", " --exclude *.log --exclude node/", false)]
    [InlineData("site/a/node", " --exclude a/node/**", false)]
    [InlineData("site/é/node", " --exclude files/é", false)]
    [InlineData("site-node", "", false)]
    [InlineData(".", "", false)]
    public void A_node_without_an_application_is_refused_only_while_its_data_would_be_replicated(
        string data,
        string excludes,
        bool isRefused
    )
    {
        using (PathClaims running = Claim("--files site" + excludes))
        {
            Directory.CreateDirectory(PathOf("site"));
            Directory.CreateSymbolicLink(PathOf("link"), "site");
            running.Renew();

            Exception? refusal = Record.Exception(() => PathClaims.ThrowIfReplicated(PathOf(data)));

            Assert.Equal(isRefused ? typeof(IOException) : null, refusal?.GetType());
        }

        PathClaims.ThrowIfReplicated(PathOf(data));
    }

    [Fact]
    public void A_data_directory_that_was_moved_into_a_replicated_directory_is_refused()
    {
        Directory.CreateDirectory(PathOf("site"));
        Directory.CreateDirectory(PathOf("node"));
        File.WriteAllBytes(PathOf("node/identity"), []);
        using PathClaims running = Claim("--files site");

        Directory.Move(PathOf("node"), PathOf("site/node"));

        Assert.Throws<IOException>(() => PathClaims.ThrowIfReplicated(PathOf("site/node")));
    }

    [Fact]
    public void Renewing_releases_a_replaced_directory_and_checks_its_replacement()
    {
        Directory.CreateDirectory(PathOf("site"));
        using PathClaims first = Claim("--files site");
        Directory.Move(PathOf("site"), PathOf("old"));
        first.Renew();

        using (Claim("--files old"))
        {
            Directory.CreateSymbolicLink(PathOf("site"), "old");
            Assert.Throws<IOException>(first.Renew);
        }

        Claim("--files old").Dispose();
        Directory.Delete(PathOf("site"));
        AssertRefused("--files site");
    }

    [Fact]
    public void An_application_can_flock_a_claimed_directory()
    {
        const int ExclusiveWithoutWaiting = 6;
        using PathClaims first = Claim("--files .");
        int directory = OpenFolder();

        int result = Import<Flock>("flock")(directory, ExclusiveWithoutWaiting);

        AssertRefused("--database app.db");
        FileCalls.Close(directory);
        Assert.Equal(0, result);
    }

    [Theory]
    [InlineData(0x4772616674, 1, true)]
    [InlineData(0, 0, false)]
    public void The_lock_of_release_0_6_is_a_claim_but_a_lock_on_all_bytes_is_not(long start, long length, bool isClaim)
    {
        Prerequisite.RequireLinuxX64();
        int directory = OpenFolder();
        Assert.True(
            new FileLock
            {
                Kind = LockKind.Read,
                Start = start,
                Length = length,
            }.TrySet(directory)
        );

        Exception? refusal = Record.Exception(() => Claim("--database app.db").Dispose());

        FileCalls.Close(directory);
        Assert.Equal(isClaim, refusal is IOException);
    }

    [Fact]
    public void A_claim_is_released_although_a_starting_child_still_has_its_descriptor()
    {
        int copy;
        using (Claim("--files ."))
        {
            string link = Directory
                .EnumerateDirectories("/proc/self/fd")
                .First(each => new DirectoryInfo(each).LinkTarget == _folder);

            // Like fork, dup shares the open file description.
            copy = Import<Duplicate>("dup")(int.Parse(Path.GetFileName(link), CultureInfo.InvariantCulture));
        }

        Exception? refusal = Record.Exception(() => Claim("--files .").Dispose());

        FileCalls.Close(copy);
        Assert.True(copy >= 0);
        Assert.Null(refusal);
    }

    private static T Import<T>(string name) =>
        Marshal.GetDelegateForFunctionPointer<T>(NativeLibrary.GetExport(NativeLibrary.GetMainProgramHandle(), name));

    private int OpenFolder() =>
        FileCalls.Open(FileCalls.WorkingDirectory, System.Text.Encoding.UTF8.GetBytes(_folder), FileCalls.ReadOnly);

    private string PathOf(string name) => Path.GetFullPath(name, _folder);

    private PathClaims Claim(string arguments, bool isNetwork = false, string? mount = null, string type = "NFS")
    {
        Prerequisite.RequireLinuxX64();
        ILookup<string, string> paths = arguments
            .Split(' ')
            .Chunk(2)
            .ToLookup(static pair => pair[0], pair => pair[0] == "--exclude" ? pair[1] : PathOf(pair[1]));
        var options = new ProgramOptions
        {
            Command = ["site"],
            Databases = [.. paths["--database"].Select(static path => new ProgramDatabase("db", path))],
            Roots = [.. paths["--files"].Select(static path => new ProgramRoot("files", path))],
            Excludes = [.. paths["--exclude"]],
            Machines = [],
            Supervisor = [],
            Home = paths["--data"].FirstOrDefault(_folder + "-data"),
        };
        return new PathClaims(
            options,
            _ => isNetwork ? type : null,
            mount is null ? null : path => path == PathOf(mount)
        );
    }

    private void AssertRefused(string arguments, bool isNetwork = false) =>
        Assert.Contains(
            "in use by another Graft node",
            Assert.Throws<IOException>(() => Claim(arguments, isNetwork)).Message,
            StringComparison.Ordinal
        );

    private void AssertConflict(string outer, string inner, string? mount = null)
    {
        Check(outer, inner, "is inside");
        Check(inner, outer, "contains");

        void Check(string running, string starting, string relation)
        {
            string option = starting.Split(' ')[0];
            (string path, string other) = (PathOf(starting.Split(' ')[1]), PathOf(running.Split(' ')[1]));
            using PathClaims first = Claim(running, mount: mount);

            string message = Assert.Throws<IOException>(() => Claim(starting, mount: mount)).Message;

            string conflict = path == other ? "is" : $"{relation} {other}, which is";
            Assert.StartsWith($"The {option} path {path} {conflict} in use", message, StringComparison.Ordinal);
            Assert.EndsWith($"pass another path to {option}.", message, StringComparison.Ordinal);
        }
    }
}
