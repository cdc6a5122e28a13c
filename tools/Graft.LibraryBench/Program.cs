using Graft.LibraryBench;

return await LibraryCommand.RunAsync(args);
