namespace Graft.Architecture.Tests;

/// <summary>The README's C# compiles, because it is copied from the template that examples/Counter builds.</summary>
public sealed class ReadmeTests
{
    private const string Template = "templates/graft/Program.cs";

    [Fact]
    public void Every_csharp_block_is_an_excerpt_of_the_project_template()
    {
        string template = Read(Template);

        string[] blocks =
        [
            .. Read("README.md").Split("```csharp\n").Skip(1).Select(static rest => rest.Split("```")[0]),
        ];

        Assert.NotEmpty(blocks);
        Repository.AssertNone(
            from block in blocks
            where !template.Contains(block, StringComparison.Ordinal)
            select $"This block of README.md doesn't occur in {Template}:\n{block}"
        );
    }

    private static string Read(string path) =>
        File.ReadAllText(Path.Combine(Repository.Root, path)).ReplaceLineEndings("\n");
}
