using System.Diagnostics;
using Graft.Sqlite;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Extensions in real files, which commands can load with <c>--extension</c>.</summary>
/// <remarks>A test needs the items <c>VecJs</c> and <c>spatialite</c>, which includes SQLite's headers.</remarks>
internal static class NativeExtensions
{
    /// <summary>Enables all of them, and declares a function.</summary>
    internal const string Setting = "extensions=pure@1:text_bytes,vec@0.1.9";

    /// <summary>Compiles the project's own extension into a directory, and returns it with sqlite-vec.</summary>
    internal static SqliteExtension[] Create(string directory) =>
        [
            Compile(directory, "pure"),
            new("vec", "0.1.9", Path.Join(Prepared.PathOf("VecJs"), "node_modules/sqlite-vec-linux-x64/vec0.so")),
        ];

    /// <summary>Compiles <c>sibling@1</c>, which shares <c>digit_sum</c> with <c>pure@1</c>.</summary>
    internal static SqliteExtension CreateSibling(string directory) => Compile(directory, "sibling", "-DSIBLING");

    /// <summary>Compiles <c>order@1</c>, which replaces the collation <c>RTRIM</c>.</summary>
    internal static SqliteExtension CreateOrder(string directory) => Compile(directory, "order", "-DCOLLATION");

    internal static string[] FlagsOf(SqliteExtension[] extensions) =>
        [.. extensions.SelectMany(static each => new[] { "--extension", $"{each}" })];

    private static SqliteExtension Compile(string directory, string name, params string[] flags)
    {
        Prerequisite.RequireLinuxX64();
        Prerequisite.RequireProgram("gcc");
        string source = Path.Join(SourceTree.Root, "tests/Graft.EndToEnd.Tests/pure-extension.c");
        string file = Path.Join(directory, $"{name}.so");
        using Process compiler = Process.Start("gcc", ["-shared", "-fPIC", .. flags, source, "-o", file]);
        Assert.True(compiler.WaitForExit(HangLimit.Duration) && compiler.ExitCode == 0, "gcc failed.");
        return new(name, "1", file);
    }
}
