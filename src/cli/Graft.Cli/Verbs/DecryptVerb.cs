using System.CommandLine;
using Graft.Pages;
using Graft.Run;
using Graft.Storage;

namespace Graft.Cli;

/// <summary><c>graft decrypt</c>: converts an encrypted backup or dump to its ordinary form.</summary>
internal static class DecryptVerb
{
    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var file = new Argument<string>("file") { Description = "An encrypted backup, dump or safety copy" };
        var output = new Argument<string>("output")
        {
            Description = "The file or directory to create, or - for standard output",
        };
        var verb = new GraftVerb("decrypt", "Decrypt a backup or a dump", VerbGroup.Safety)
        {
            Arguments = { file, output },
            Options = { EncryptionFlags.Key },
            Examples =
            [
                "graft decrypt orders.enc orders.db --archive-key backup.key",
                "graft decrypt dump.enc - --archive-key backup.key | sqlite3 orders.db",
            ],
            Remarks =
            [
                "The output appears only if the whole file is authentic. A backup from --all",
                "becomes a directory, without the accounts. graft restore and graft import read",
                "encrypted files directly, so this command is needed only for other tools.",
            ],
        };
        return verbs.With(verb, async (run, cancellation) =>
        {
            (string source, string path) = (run.Typed.GetValue(file)!, run.Typed.GetValue(output)!);
            await (
                path switch
                {
                    "" => throw Failure.Usage("output: expected a path, found an empty value"),
                    "-" => PrintAsync(run, source, cancellation),
                    _ => WriteAsync(run, source, Path.TrimEndingDirectorySeparator(path), cancellation),
                }
            );
            return 0;
        });
    }

    private static async Task<BackupInput> OpenAsync(
        Invocation run,
        string source,
        string? beside,
        CancellationToken cancellation
    )
    {
        BackupInput input = await BackupInput.OpenAsync(run, source, cancellation, beside);
        if (input.Content is not null)
        {
            return input;
        }

        input.Dispose();
        throw Failure.Usage(
            Path.Exists(source)
                ? $"'{source}' is not a readable file that graft has encrypted"
                : $"the file '{source}' does not exist"
        );
    }

    private static async Task PrintAsync(Invocation run, string source, CancellationToken cancellation)
    {
        Stream output = run.Terminal.RequireBinaryOutput("a decrypted file");
        PrivateOutput.Restrict(run);
        using BackupInput input = await OpenAsync(run, source, beside: null, cancellation);
        if (input.Content != BackupContent.File)
        {
            throw Failure.Usage($"'{source}' contains a directory; specify a path instead of -");
        }

        await using FileStream file = File.OpenRead(input.Path);
        await file.CopyToAsync(output, cancellation);
        await output.FlushAsync(cancellation);
    }

    private static async Task WriteAsync(Invocation run, string source, string path, CancellationToken cancellation)
    {
        TreeFiles.ThrowIfExists(path, "choose a different path; nothing was written");
        using BackupInput input = await OpenAsync(run, source, beside: path, cancellation);
        try
        {
            Place(input, path, cancellation);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            throw new FailureException(
                new Failure(FailureCode.Error, $"can't write '{path}'") { Facts = [failed.Message.TrimEnd('.')] }
            );
        }

        if (input.Manifest.Any(static each => each.Accounts is { Accounts.IsEmpty: false }))
        {
            run.Warn("warning: the output has no accounts or tokens; to get them back, restore the encrypted file");
        }

        await run.Terminal.PrintAsync(
            run.IsJson ? JsonText.OfKind("Decrypted", json =>
                {
                    json.WriteString("source", source);
                    json.WriteString(input.Content == BackupContent.File ? "file" : "directory", path);
                })
            : run.IsQuiet ? ""
            : $"decrypted {source} to {path}\n"
        );
    }

    private static void Place(BackupInput input, string path, CancellationToken cancellation)
    {
        if (input.Content == BackupContent.Application)
        {
            using var scratch = new ScratchDirectory(path);
            using FileStream bundle = File.OpenRead(input.Path);
            TreeBundle.Verify(bundle);
            TreeFiles.WriteDirectory(TreeBundle.Read(bundle), root: null, scratch, path, cancellation);
        }
        else if (input.Content == BackupContent.Databases)
        {
            Directory.Move(input.Path, path);
            FileSync.FlushName(path);
        }
        else
        {
            SqliteFiles.Place(input.Path, path, replaces: false);
        }
    }
}
