using System.Diagnostics;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Runs Helm from conda-forge on deploy/chart, without a Kubernetes cluster.</summary>
internal static class Helm
{
    /// <summary>Returns the manifests of a release named graft.</summary>
    /// <param name="values">The contents of a values file. TLS is optional unless it sets <c>allowNoTls</c>.</param>
    /// <param name="flags">Additional flags of <c>helm template</c>.</param>
    internal static async Task<string> RenderAsync(string values, params string[] flags)
    {
        (int code, string output, string error) = await RunAsync(values, ["template", "graft", .. flags]);
        Assert.True(code == 0, error);
        return output;
    }

    internal static async Task<(int Code, string Output, string Error)> RunAsync(string values, params string[] words)
    {
        using CancellationTokenSource bound = HangLimit.Start();
        string programs = Path.Join(Prepared.PathOf("helm"), "env", "bin");
        string[] optOut = values.Contains("allowNoTls", StringComparison.Ordinal) ? [] : ["--set", "allowNoTls=true"];
        var start = new ProcessStartInfo(
            Path.Join(programs, "helm"),
            [.. words, Path.Join(SourceTree.Root, "deploy", "chart"), "--values", "-", .. optOut]
        )
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };

        // Keep Helm from reading the user's kubeconfig and plugins.
        start.Environment.Clear();
        start.Environment["HOME"] = programs;
        using Process helm = Process.Start(start)!;
        await helm.StandardInput.WriteAsync(values.AsMemory(), bound.Token);
        helm.StandardInput.Close();
        Task<string> error = helm.StandardError.ReadToEndAsync(bound.Token);
        string output = await helm.StandardOutput.ReadToEndAsync(bound.Token);
        await helm.WaitForExitAsync(bound.Token);
        return (helm.ExitCode, output, await error);
    }
}
