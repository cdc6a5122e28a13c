using System.IO.Compression;
using System.Xml.Linq;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Builds and runs new projects with the packages of <c>./package nuget</c>.</summary>
[Trait("Tier", "All")]
[Trait("Tier", "Long")]
[Trait("Job", "Packages")]
[Trait("Needs", "nuget")]
public sealed class NuGetPackageTests : IDisposable
{
    private static readonly (string Runtime, string File)[] Natives =
    [
        ("linux-x64", "libe_sqlite3.so"),
        ("linux-arm64", "libe_sqlite3.so"),
        ("linux-musl-x64", "libe_sqlite3.so"),
        ("osx-x64", "libe_sqlite3.dylib"),
        ("osx-arm64", "libe_sqlite3.dylib"),
        ("win-x64", "e_sqlite3.dll"),
        ("win-arm64", "e_sqlite3.dll"),
    ];

    private readonly CancellationTokenSource _bound = HangLimit.Start();
    private readonly PageSession _session = PackageSession.Create();

    [Fact]
    public void The_packages_depend_on_each_others_exact_version()
    {
        string version = typeof(GraftNode).Assembly.GetName().Version!.ToString(3);

        string[] ranges =
        [
            .. from package in Directory.EnumerateFiles(Prepared.PathOf("nuget"), $"*.{version}.nupkg")
            from element in ReadManifest(package).Descendants()
            where
                element.Name.LocalName == "dependency"
                && element.Attribute("id")!.Value.StartsWith("Graft", StringComparison.Ordinal)
            select element.Attribute("version")!.Value,
        ];

        Assert.Equal([$"[{version}]"], ranges.Distinct(StringComparer.Ordinal));

        static XDocument ReadManifest(string package)
        {
            using ZipArchive archive = ZipFile.OpenRead(package);
            using Stream manifest = archive
                .Entries.Single(static entry => Path.GetExtension(entry.Name) == ".nuspec")
                .Open();
            return XDocument.Load(manifest);
        }
    }

    [Fact]
    public async Task The_embedding_tutorial_works_with_packages()
    {
        TypeSource();
        TutorialTests.Type(_session, PageTests.Embedding, static text => text);
        await _session.AssertAsync(_bound.Token);
    }

    [Fact]
    public async Task A_new_project_stores_entities_with_packages_alone()
    {
        TypeSource();
        Type("dotnet new console -o Shop && cd Shop");
        Type("dotnet add package Graft.EntityFrameworkCore && dotnet add package Graft.TestServer");
        _session.Write(
            "Program.cs",
            """
            using Graft.TestServer;
            using Microsoft.EntityFrameworkCore;

            await using GraftTestServer server = await GraftTestServer.StartAsync();
            using var shop = new Shop(new DbContextOptionsBuilder().UseGraft(server.ConnectionString).Options);
            await shop.Database.EnsureCreatedAsync();
            shop.Add(new Customer { Name = "ann" });
            await shop.SaveChangesAsync();
            Console.WriteLine(await shop.Customers.Select(customer => customer.Name).SingleAsync());

            class Customer { public int Id { get; set; } public required string Name { get; set; } }
            class Shop(DbContextOptions options) : DbContext(options)
            {
                public DbSet<Customer> Customers => Set<Customer>();
            }

            """
        );
        Type("dotnet build -warnaserror");
        Type("bin/Debug/net11.0/Shop", "ann\n");
        await _session.AssertAsync(_bound.Token);
    }

    [Fact]
    public async Task The_template_survives_the_replacement_of_every_disk_and_the_loss_of_a_node()
    {
        TypeSource();
        Type("dotnet new install Graft.Templates && dotnet new graft -o Tally && cd Tally");
        TypeThreeNodes("dotnet run --no-build -lp node$node", replacesDisks: true);
        await _session.AssertAsync(_bound.Token);
    }

    [Theory]
    [InlineData("PublishTrimmed")]
    [InlineData("PublishAot")]
    public async Task The_template_is_published_without_warnings_and_runs_on_three_nodes(string property)
    {
        Prerequisite.RequireProgram(Prerequisite.IsOnPath("clang") ? "clang" : "gcc");
        TypeSource();
        Type("dotnet new install Graft.Templates && dotnet new graft -o Tally && cd Tally");
        Type($"dotnet publish -p:{property}=true -p:TrimmerSingleWarn=false -warnaserror -o ../published");
        TypeThreeNodes(
            "Graft__DataDirectory=data/$node Graft__Listen=${nodes[node - 1]} "
                + "Graft__Peers=${nodes[0]},${nodes[1]},${nodes[2]} ../published/Tally"
        );
        await _session.AssertAsync(_bound.Token);
    }

    [Fact]
    public async Task The_program_of_the_template_runs_in_a_new_console_project()
    {
        TypeSource();
        Type("dotnet new console -o Tally && cd Tally");
        Type("dotnet add package Graft && dotnet add package Microsoft.Extensions.Hosting");
        Type("cp \"$GRAFT\"/templates/graft/Program.cs .");
        Type("mkdir Properties && cp \"$GRAFT\"/templates/graft/Properties/* Properties");
        TypeThreeNodes("dotnet run --no-build -lp node$node");
        await _session.AssertAsync(_bound.Token);
    }

    [Fact]
    public async Task A_program_with_a_database_is_published_with_SQLite_for_each_platform()
    {
        TypeSource();
        Type("dotnet new console -o Shop && cd Shop && dotnet add package Graft.EntityFrameworkCore");
        foreach ((string runtime, string file) in Natives)
        {
            // The launcher would be one more download for each platform, and doesn't affect the native libraries.
            string publish = $"dotnet publish -r {runtime} --self-contained false -p:UseAppHost=false -o {runtime}";
            Type($"{publish} && test -s {runtime}/{file}");
        }

        await _session.AssertAsync(_bound.Token);
    }

    public void Dispose()
    {
        _bound.Dispose();
        _session.Dispose();
    }

    // Each node gets its own process group, so that a kill also reaches the child process of dotnet.
    private void TypeThreeNodes(string start, bool replacesDisks = false)
    {
        Type("nodes=(127.0.0.1:4101 127.0.0.1:4102 127.0.0.1:4103); ports=(\"${nodes[@]#*:}\")");
        Type("sed -i \"s/:4101/:${ports[0]}/; s/:4102/:${ports[1]}/; s/:4103/:${ports[2]}/\" Properties/launch*");
        Type("dotnet build -warnaserror");
        Type("require_nodes() { for pid in ${pids[@]}; do kill -0 $pid || { tail -n 40 node?.log; exit; }; done; }");
        Type("totals() { grep -c ^total node$1.log; }");
        Type("counts() { until (($(totals $1) > $2)); do require_nodes; sleep 0.1; done; }");
        Type($"set -m; for node in 3 2 1; do : > node$node.log; {start} >> node$node.log & pids[node]=$!; done");
        Type("counts 1 1 && counts 2 1 && counts 3 1");
        if (replacesDisks)
        {
            // A node prints totals once it has replaced its former self. A lost write would repeat a total.
            Type(
                "for node in 1 2 3; do kill -9 -- -${pids[node]}; wait ${pids[node]} 2> /dev/null; "
                    + $"rm -r data/node$node; before=$(totals $node); {start} >> node$node.log & pids[node]=$!; "
                    + "counts $node $((before + 1)); done"
            );
        }

        Type("kill -9 -- -${pids[1]}; unset 'pids[1]'");
        Type("counts 2 $(($(totals 2) + 2)) && counts 3 $(($(totals 3) + 2))");
        Type("grep -h ^total node?.log | sort | uniq -d | wc -l", "0\n");
        Type("kill -- -${pids[2]} -${pids[3]}; wait ${pids[2]} ${pids[3]}");
    }

    // Isolate NuGet's settings and package cache from the user's.
    private void TypeSource()
    {
        _session.ForbidNewBuildServers();
        _session.Environment["packages"] = Prepared.PathOf("nuget");
        Type("export HOME=\"$PWD\" NUGET_PACKAGES=\"$GRAFT/artifacts/downloads/nuget-cache\"");

        // The SDK's commands exit before recompiling their hot methods pays off.
        Type("export DOTNET_TC_CallCounting=0 DOTNET_EnableWriteXorExecute=0");
        Type("dotnet nuget add source \"$packages\" --name graft");
    }

    private void Type(string text, string shown = "") => _session.Type(new PageCommand(text, shown));
}
