using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>The .NET libraries of docs/reference/frameworks.md work with the setup that the page shows.</summary>
[Trait("Tier", "All")]
public sealed class DotnetLibraryTests
{
    [Theory]
    [Trait("Tier", "Long")]
    [Trait("Needs", "libraries")]
    [InlineData("DbUp", "scripts 1,2; notes kept")]
    [InlineData("FluentMigrator", "after up True; after down False")]
    [InlineData("linq2db", "prices 10,19.99; tables Product")]
    [InlineData("NHibernate", "prices 1.5,19.99")]
    [InlineData("Quartz", "greeted ann")]
    public async Task A_library_works_on_a_cluster(string library, string expected)
    {
        await using var nodes = new GraftNodes();
        await nodes.StartAsync(2);

        (int code, string output) = await ExternalCommand.RunAsync(
            SourceTree.Root,
            "dotnet",
            [Prepared.PathOf("libraries"), library, $"Host={nodes.Addresses[1]}"],
            nodes.Bound
        );

        Assert.True(code == 0, output);
        Assert.Equal(expected, output.Trim());
    }

    [Fact]
    public void The_page_shows_the_tested_code()
    {
        static string Read(string file) => string.Join('\n', File.ReadLines(file).Select(static line => line.Trim()));
        string page = Read(Path.Join(SourceTree.Root, "docs/reference/frameworks.md"));
        string source = string.Concat(
            Directory.GetFiles(Path.Join(SourceTree.Root, "tools/Graft.Libraries")).Select(Read)
        );

        string[] shown =
        [
            .. page.Split("```csharp\n")[1..].SelectMany(static block => block.Split("```")[0].Split("\n\n")),
        ];

        Assert.NotEmpty(shown);
        Assert.All(shown, code => Assert.Contains(code, source, StringComparison.Ordinal));
    }
}
