package lockorder

// order has the names of the locks in the table. Command rewrite replaces this file.
var order []string
