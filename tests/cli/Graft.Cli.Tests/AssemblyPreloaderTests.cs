namespace Graft.Cli.Tests;

public sealed class AssemblyPreloaderTests
{
    [Fact]
    public void All_assemblies_that_a_node_needs_are_preloaded()
    {
        AssemblyPreloader.Load();

        string?[] loaded = [.. AppDomain.CurrentDomain.GetAssemblies().Select(static each => each.GetName().Name)];
        string[] needed =
        [
            "Graft.Server",
            "Microsoft.AspNetCore.Server.Kestrel.Core",
            "System.IO.Compression",
            "System.Diagnostics.StackTrace",
            "System.Reflection.Metadata",
        ];
        Assert.Empty(needed.Except(loaded));
    }
}
