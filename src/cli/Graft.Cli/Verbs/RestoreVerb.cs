namespace Graft.Cli;

/// <summary><c>graft restore</c>: replaces all of a cluster's data, through the replicated log.</summary>
internal static class RestoreVerb
{
    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var verb = new GraftVerb("restore", "Replace all data with a backup", VerbGroup.Safety)
        {
            Examples =
            [
                "graft restore orders.db --dry-run",
                "graft restore orders.db",
                "graft restore nightly.enc --all --archive-key backup.key",
                "graft restore shop.db --as shop-copy",
                "graft restore s3://acme/graft --before 48214 --to orders.db",
                "graft restore s3://acme/graft --database shop",
                "graft restore s3://acme/graft --all",
                "graft restore --deleted 10m",
            ],
            Remarks =
            [
                "A database is replaced atomically: either on all nodes or on none. Restoring an",
                "archive into a new cluster also restores the users, tokens, settings and",
                "webhooks. The restored webhooks are paused until you resume them. Users and",
                "tokens are restored only if the nodes run with --secret-file. If the cluster",
                "already has users, its users and tokens are left unchanged. An encrypted file",
                "from graft backup --all restores the same items, except for webhooks.",
                "If a key is configured, the safety copy is encrypted. Before you restore,",
                "stop all applications that write to the cluster, because any write made before",
                "the restore completes is lost.",
                "When you restore from an archive, graft restore uses the latest restore point by",
                "default. To choose an earlier point, use --before or --at. If the requested",
                "point can't be restored exactly, the command fails unless you add --allow-older.",
                "A time after the end of the archive normally selects the latest restore point.",
                "Restoring a named database from an archive creates it if it doesn't exist, even",
                "after a drop. --all rebuilds a lost cluster. If it is interrupted, repeat it.",
                "A restore into the cluster requires --database or --all if the archive has named",
                "databases. Without them, --to writes the default database and exits with 11.",
                "In a cluster with named databases, a plaintext file requires --database or --as.",
                "To restore a backup of a custom state machine, pass an empty data directory to",
                "--to. Then start the first node of a new cluster with that data directory.",
                "Under graft run, the application is stopped during the restore. To replace the",
                "application's files, pass a directory to graft restore. Restoring several files",
                "is not atomic, so repeat the restore if it is interrupted.",
                "For details, run graft help run-backups.",
                "--deleted restores the newest deleted version of each path that is free, whoever",
                "deleted it, and replaces nothing. With --to, it copies the deleted files to a",
                "new directory, and the application keeps running. See graft help run-files.",
            ],
        };
        var flags = new RestoreFlags();
        flags.AddTo(verb);
        return verbs.With(verb, async (run, cancellation) =>
        {
            if (flags.ReadDeleted(run) is { } deleted)
            {
                await deleted.RunAsync(run, cancellation);
                return 0;
            }

            using BackupInput input = await flags.OpenAsync(run, cancellation);
            try
            {
                RestoreRequest request = flags.Read(run, input);
                if (
                    request is { IsDecrypted: false, Kind: not RestoreSource.Archive }
                    && run.Typed.GetValue(EncryptionFlags.Key) is not null
                    && Path.Exists(input.Name)
                )
                {
                    run.Warn($"warning: '{input.Name}' isn't encrypted, so the key can't verify that it is authentic");
                }

                await RunAsync(run, request, new ArchiveRestore(request, flags.Archive), cancellation);
                return 0;
            }
            catch (FailureException failed) when (input.Path != input.Name)
            {
                throw new FailureException(input.Explain(failed.Failure));
            }
        });
    }

    private static async Task RunAsync(
        Invocation typed,
        RestoreRequest request,
        ArchiveRestore archive,
        CancellationToken cancellation
    )
    {
        CommandTarget target = await TargetResolver.ForRestoreAsync(typed, request, cancellation);
        Invocation run = target.Run;
        await (
            target.Kind switch
            {
                TargetKind.StateMachine => StateRestore.RunAsync(run, request, cancellation),
                TargetKind.LocalPath when request.IsAll => archive.WriteAllAsync(run, cancellation),
                TargetKind.LocalPath => archive.WriteAsync(run, cancellation),
                TargetKind.Cluster when request.IsAll => new NamedRestore(request, archive).RestoreAllAsync(
                    run,
                    cancellation
                ),
                TargetKind.Cluster => new NamedRestore(request, archive).RestoreOneAsync(run, cancellation),
                TargetKind.Application => RestoreProcedure.RunAsync(
                    run,
                    request,
                    new ProgramRestore(run, request, archive, target.Program!),
                    cancellation
                ),
                _ => RestoreProcedure.RunAsync(
                    run,
                    request,
                    new DatabaseRestore(
                        run,
                        request,
                        archive,
                        request.Kind == RestoreSource.BundledDatabase ? RestoreItem.ReadBackup(run, request)[0] : null
                    ),
                    cancellation
                ),
            }
        );
    }
}
