using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Checks the JSDoc type annotations of the web console with the TypeScript compiler.</summary>
[Trait("Tier", "All")]
[Trait("Needs", "TypeCheckJs")]
public sealed class ConsoleTypeTests
{
    [Fact]
    public async Task The_console_has_no_type_errors()
    {
        string compiler = Path.Join(Prepared.PathOf("TypeCheckJs"), "node_modules/typescript/bin/tsc");
        string assets = Path.Join(SourceTree.Root, "src/server/Graft.Console/Assets");
        using CancellationTokenSource bound = HangLimit.Start();

        (int code, string output) = await ExternalCommand.RunAsync(
            assets,
            "node",
            [
                compiler,
                .. "--noEmit --checkJs --strict --skipLibCheck --target es2023 --module preserve".Split(' '),
                .. Directory.GetFiles(assets, "*.js", SearchOption.AllDirectories),
            ],
            bound.Token
        );

        Assert.True(code == 0, output);
    }
}
