using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using Processor = System.Runtime.InteropServices.Architecture;

namespace Graft.Testing;

/// <summary>Guards for tests that depend on an external program or on the platform.</summary>
/// <remarks>
/// A missing program skips the test in the default tier and fails it under <c>./test --all</c>, so that CI can't pass
/// by skipping. An unsupported platform skips the test in every tier, because no installation can fix that.
/// </remarks>
internal static class Prerequisite
{
    /// <summary>Whether Windows is emulated by Wine, which lacks a few features.</summary>
    internal static bool IsWine =>
        OperatingSystem.IsWindows()
        && NativeLibrary.TryGetExport(NativeLibrary.Load("ntdll"), "wine_get_version", out _);

    /// <summary>Whether an executable with this name is on the <c>PATH</c>.</summary>
    internal static bool IsOnPath(string program) =>
        (Environment.GetEnvironmentVariable("PATH") ?? "")
            .Split(Path.PathSeparator)
            .Any(folder => File.Exists(Path.Join(folder, program)));

    /// <summary>Stops the test unless the program is on the <c>PATH</c>.</summary>
    internal static void RequireProgram(string program) =>
        Require(IsOnPath(program), $"This test requires {program}, which is not on the PATH.");

    /// <summary>Stops the test unless something that can be installed is available.</summary>
    internal static void Require([DoesNotReturnIf(false)] bool isAvailable, string reason)
    {
        if (!isAvailable)
        {
            Missing(reason);
        }
    }

    /// <summary>Stops the test because something that can be installed is missing.</summary>
    [DoesNotReturn]
    internal static void Missing(string reason)
    {
        if (TestTier.IsAll)
        {
            Assert.Fail($"{reason} Under ./test --all, a missing prerequisite is a failure.");
        }

        Assert.Skip(reason);
    }

    /// <summary>Skips the test on platforms that <c>graft run</c> doesn't support.</summary>
    internal static void RequireLinuxX64() =>
        Assert.SkipUnless(
            OperatingSystem.IsLinux() && RuntimeInformation.ProcessArchitecture == Processor.X64,
            "This test requires Linux on x64."
        );
}
